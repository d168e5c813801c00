"""The Helm chart's package, values and objects. helm_pods.py runs its pods.

usage: helm_chart.py [CASE ...]
"""
import json
import os
import pathlib
import re
import shutil
import sys

import yaml
from cryptography import x509

from support import alerts, charts
from support.charts import Release, helm, packed, render
from support.lib import ROOT, Score, run, scratch, until
from support.own_releases import LAST_RELEASE

EVERYTHING = yaml.safe_load("""
image: {registry: registry.example.com, pullSecrets: [pull]}
commonLabels: {team: storage}
podLabels: {tier: data}
podAnnotations: {note: "a: b"}
nodeSelector: {disk: ssd}
tolerations: [{operator: Exists}]
priorityClassName: high
serviceAccount: {create: true, annotations: {role: backups}}
startupProbe: {enabled: true}
livenessProbe: {enabled: false}
readinessProbe: {periodSeconds: 7}
updateStrategy: {rollingUpdate: {partition: 1}}
extraArgs: [--metrics=extensive]
extraEnvVars: [{name: AWS_CA_BUNDLE, value: /extra/ca.crt}]
extraVolumes: [{name: extra, configMap: {name: extra}}]
extraVolumeMounts: [{name: extra, mountPath: /extra}]
topologySpreadConstraints: [{topologyKey: rack, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
autoCompactionMode: revision
autoCompactionRetention: 10000000
persistence: {storageClass: "-"}
auth: {rbac: {roles: [{name: shop}], users: [{name: shop, roles: [shop]}, {name: 'O"Neil/ops', noPassword: true}]}}
disasterRecovery: {enabled: true, encryptionKeySecret: keys}
proxies: {readonly: {enabled: true, mirror: {enabled: true}}, readwrite: {enabled: true, service: {type: NodePort, annotations: {a: b}}}}
networkPolicy: {allowExternal: false, extraIngress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]}
metrics: {serviceMonitor: {enabled: true, additionalLabels: {release: prometheus}}, prometheusRule: {enabled: true}}
""")
# Each with a part of its error.
BAD_VALUES = {
    "replicaCount=0": "replicaCount", "replicaCount=10": "replicaCount", "replicas=5": "replicas", "tls.source=none": "source",
    "auth.client.secureTransport=false": "client", "jobs.timeoutSeconds=0": "timeout", "disasterRecovery.retention=7d": "retention",
    "readinessProbe.enabled=false": "readinessProbe", "updateStrategy.rollingUpdate.maxUnavailable=2": "maxUnavailable",
    "fullnameOverride=1st": "not a valid name", "pdb.maxUnavailable=2": "quorum",
    "tls.source=existing": "needs tls.existingSecrets", "tls.existingSecrets.peer=mine": "needs tls.source",
    "tls.certManager.peerIssuerRef.name=mine": "need tls.source", "metrics.prometheusRule.enabled=true": "needs metrics.serviceMonitor",
    "disasterRecovery.s3.region=north": "need disasterRecovery.s3.url", "disasterRecovery.s3.url=s3://a,disasterRecovery.pvc.existingClaim=b": "only one",
    "auth.rbac.rootPassword=a,auth.rbac.existingSecret=b": "only one", "auth.rbac.create=false,auth.rbac.users[0].name=a": "need auth.rbac.create",
    "auth.rbac.users[0].name=root": "defined by the chart", "auth.rbac.users[0].name=A_b": "needs existingSecret",
    "auth.rbac.users[0].name=a,auth.rbac.users[0].roles[0]=b": "not in auth.rbac.roles",
    "auth.rbac.roles[0].name=a,auth.rbac.roles[0].permissions[0].type=read": "permissions",
    "identity.allowRoot=true": "needs identity.proxyCommonName", "identity.proxyCommonName=root": "name of a user",
    "proxies.readonly.enabled=true,proxies.readonly.forwardIdentity=true": "needs identity.proxyCommonName",
    "tracing.enabled=true": "needs tracing.address", "tracing.address=http://collector:4317": "address",
    "tracing.samplesPerMillion=1000001": "samplesPerMillion", "proxies.readonly.extraArgs={--proxy-namespace=a/}": "to extraFlags"}
# Changes to the manual's example of tenants.
BAD_TENANTS = {
    "tenancy.enabled=false": "needs tenancy.enabled", "proxies.readwrite.enabled=false": "needs an enabled proxy",
    "proxies.readwrite.requireClientCertificate=false": "requireClientCertificate=true", "proxies.readwrite.forwardIdentity=false": "has no password",
    "tenancy.tenants[0].max-bytes=much": "max-bytes", "tenancy.tenants[0].maxKeys=1": "maxKeys", "tenancy.tenants[1].name=blue": "listed twice",
    "tenancy.tenants[0].users={nobody}": "not in auth.rbac.users", "tenancy.tenants[0].users={dashboard}": "belongs to both",
    "tenancy.tenants[1].same-keys-as=red": "a tenant with a prefix", "tenancy.tenants[1].same-keys-as=blue-readers": "a tenant with a prefix",
    "auth.rbac.users[2].name=b,tenancy.tenants[2].name=b,tenancy.tenants[2].users={b},tenancy.tenants[2].prefix=/b": "overlap",
    "auth.rbac.roles[0].name=tenant-blue": "defined by the chart", "tenancy.tenants[1].max-keys=1": "cannot set"}


def package(score):
    copy = scratch("checkout")
    for folder in ("configs", "packaging"):
        shutil.copytree(os.path.join(ROOT, folder), os.path.join(copy, folder), symlinks=True, copy_function=shutil.copyfile)
    score.check("another checkout gives the same archive", pathlib.Path(packed(copy)).read_bytes() == pathlib.Path(packed()).read_bytes())
    code, _, err = run([sys.executable, os.path.join(ROOT, "packaging/chart.py"), "0.0.1", scratch("chart")])
    score.check("the chart must have the version of the programs", code == 1 and "set version" in err, err)
    for chart, values in ((packed(), None), (packed(), EVERYTHING), (charts.SOURCE, EVERYTHING)):
        code, text = helm("lint", "--strict", chart, values=values)
        score.check("helm lint passes", code == 0, text)


def templates(score):
    for setting, reason in BAD_VALUES.items():
        code, text = helm("template", packed(), "--set", setting)
        score.check(setting + " is refused", code == 1 and reason in text, text[-500:])
    objects = render(EVERYTHING)
    score.check("a large number keeps its notation", '"--auto-compaction-retention=10000000"' in json.dumps(objects["StatefulSet", "etcd"]))
    pod_settings(score, objects)
    text = "a$(POD_NAME)$$"
    pods = pod_templates(render({
        "disasterRecovery": {"enabled": True, "s3": {"url": "s3://b/" + text, "endpoint": "https://" + text, "region": text}},
        "proxies": {"readonly": {"enabled": True, "mirror": {"enabled": True, "prefixes": [text]}}}, "extraArgs": ["--log-outputs=" + text]}))
    flags = [flag for name in ("etcd", "etcd-readonly") for flag in pods[name]["spec"]["containers"][0]["args"]]
    score.equal("Kubernetes expands variables only in extra arguments",
                [[flag.split("=")[0] for flag in flags if flag.endswith(end)] for end in ("a$$(POD_NAME)$$$$", text)],
                [["--backup-dir", "--backup-s3-endpoint", "--backup-s3-region", "--mirror"], ["--log-outputs"]])
    one, other = (render(EVERYTHING, name="a" * 52 + end) for end in "bc")
    score.check("long release names give distinct and valid names", not set(one) & set(other) and max(len(name) for kind, name in one if kind == "Job") < 64)

    examples = re.findall(r"(?m)((?:^    # .*\n)+)    (roles|users): \[\]", pathlib.Path(charts.SOURCE, "values.yaml").read_text())
    rendered = str(list(render({"auth": {"rbac": {key: yaml.safe_load(re.sub("(?m)^    # ", "", text)) for text, key in examples}}}).values()))
    score.check("the examples in values.yaml reach the file for auth apply", all(word in rendered for word in ("range-end", "audit", "no-password")))

    gitops = charts.example("Use Argo CD")
    first, later = render(gitops), render({**gitops, "initialClusterState": "existing"})
    score.equal("the manual's values for Argo CD always render the same objects", render(gitops), first)
    score.equal("the first sync bootstraps, and later ones resize first",
                [(has_bootstrap(name for _, name in each), resizes_first(each)) for each in (first, later)], [(True, False), (False, True)])

    rules, path = objects["PrometheusRule", "etcd"]["spec"], pathlib.Path(scratch("rules"))
    path.write_text(json.dumps(rules))
    score.equal("promtool accepts the rules", run(["promtool", "check", "rules", path])[0], 0)
    job = 'job="%s"' % objects["ServiceMonitor", "etcd"]["spec"]["endpoints"][0]["relabelings"][-1]["replacement"]
    service = 'namespace="default",service="etcd-metrics"'
    for rule in rules["groups"][0]["rules"]:
        score.check(rule["alert"] + " selects only this release", (job in rule["expr"] or service in rule["expr"]) and "job=~" not in rule["expr"])
        rule["expr"] = rule["expr"].replace(job, 'job=~".*etcd.*"').replace("{%s}" % service, "").replace(service + ",", "")
    score.equal("the rules are otherwise the shipped ones", rules, yaml.safe_load(pathlib.Path(alerts.RULES).read_text()))


def pod_settings(score, objects):
    def pods(*flags):
        return [item["spec"]["template"]["spec"] for item in render(None, *flags).values() if "template" in item.get("spec", {})]

    pod = pod_templates(objects)["etcd"]["spec"]
    member, = pod["containers"]
    score.equal("the probes follow the values", {key: member[key].get("periodSeconds") for key in member if "Probe" in key},
                {"startupProbe": None, "readinessProbe": 7})
    score.equal("the members have the service account", objects["ServiceAccount", pod["serviceAccountName"]]["metadata"]["annotations"], {"role": "backups"})
    score.check("peers are identified by name alone", "--peer-skip-client-san-verification" in member["args"])
    rendered = render({"proxies": {"readonly": {"enabled": True, "extraFlags": ["--share"], "extraArgs": []}}})
    words = pod_templates(rendered)["etcd-readonly"]["spec"]["containers"][0]["args"]
    score.equal("extraFlags go to etcd proxy, also beside an empty extraArgs", (words[0], words[-1]), ("proxy", "--share"))
    score.equal("unless the values say otherwise", str(pods("--set=extraArgs={--peer-skip-client-san-verification=false}")).count("skip-client-san"), 1)
    for setting, registry in {"registry=": "all.example", "registry=own.example": "own.example", "repository=own.example/etcd": "own.example"}.items():
        found = pods("--set=global.imageRegistry=all.example,global.imagePullSecrets={pull},image." + setting)
        score.equal("the global values with image." + setting,
                    {(each["containers"][0]["image"].split("/")[0], each["imagePullSecrets"][0]["name"]) for each in found}, {(registry, "pull")})
    for setting, user in {"replicaCount=3": None, "podSecurityContext.runAsUser=7": 7,
                          "global.compatibility.openshift.adaptSecurityContext=disabled": 65532}.items():
        found = pods("--api-versions=security.openshift.io/v1", "--set=" + setting)
        score.equal("the user on OpenShift with " + setting, {each["securityContext"].get("runAsUser") for each in found}, {user})


def tenants(score):
    values = charts.example("Tenants")
    for setting, reason in BAD_TENANTS.items():
        code, text = helm("template", packed(), "--set", setting, values=values)
        score.check(setting + " is refused", code == 1 and reason in text, text[-500:])
    values.update(tls={"source": "cert-manager"}, tracing={"enabled": True, "address": "[::1]:4317", "samplesPerMillion": 1000000})
    values["identity"]["allowRoot"] = True
    values["proxies"]["readonly"] = {"enabled": True, "podAnnotations": {"note": "kept"}}
    objects = render(values)
    score.equal("the proxies' certificate has the name", objects["Certificate", "etcd-proxy"]["spec"]["commonName"], "etcd-proxy")
    score.equal("the tenants file has the values", yaml.safe_load(objects["ConfigMap", "etcd-tenants"]["data"]["tenants.yaml"]),
                {"admins": ["root"], "tenants": values["tenancy"]["tenants"]})
    accounts = yaml.safe_load(objects["ConfigMap", "etcd-users"]["data"]["auth.yaml"])
    roles = {role["name"]: role["permissions"] for role in accounts["roles"]}
    score.equal("each user has its tenant's permissions", [(user["name"], *roles[role]) for user in accounts["users"][1:] for role in user["roles"]],
                [("apiserver-blue", {"type": "readwrite", "prefix": "/blue/"}), ("dashboard", {"type": "read", "prefix": "/blue/"})])
    pods, file = pod_templates(objects), "--tenants-file=/etc/etcd/tenants/tenants.yaml"
    for name, own in {"etcd": ["--identity-proxies=etcd-proxy", "--identity-proxies-allow-root"], "etcd-readonly": [file],
                      "etcd-readwrite": ["--forward-identity", file]}.items():
        tracing = ["address=[::1]:4317", "service-name=" + name, "instance-id=default/$(POD_NAME)", "sampling-rate=1000000"]
        score.equal("the flags of " + name, [flag for flag in pods[name]["spec"]["containers"][0]["args"] if re.search("identity|tenants|tracing", flag)],
                    [*own, "--enable-distributed-tracing", *("--distributed-tracing-" + flag for flag in tracing)])
    score.equal("a proxy keeps its own annotations", [name for name, pod in pods.items() if "note" in pod["metadata"].get("annotations", {})],
                ["etcd-readonly"])
    score.equal("members can reach the proxies", objects["NetworkPolicy", "etcd-readwrite"]["spec"]["ingress"][-1]["from"],
                [{"podSelector": objects["StatefulSet", "etcd"]["spec"]["selector"]}])
    values["tenancy"]["tenants"][0]["max-keys"] = 5
    score.equal("a new limit replaces only the proxies' pods", [name for name, pod in pod_templates(render(values)).items() if pod != pods[name]],
                ["etcd-readonly", "etcd-readwrite"])
    values["tenancy"]["tenants"] = []
    score.check("removing the last tenant does not open the proxies", file in str(render(values)["Deployment", "etcd-readwrite"]))


def pod_templates(objects):
    return {name: item["spec"]["template"] for (kind, name), item in objects.items() if kind in ("StatefulSet", "Deployment")}


def has_bootstrap(names):
    return any(name.startswith("etcd-bootstrap-") for name in names)


def resizes_first(objects):
    return "pre-upgrade" in objects["Job", "etcd-resize"]["metadata"]["annotations"]["helm.sh/hook"]


def releases(score):
    """No controller runs here, so hooks would never finish."""
    plane = charts.control_plane()
    for group, kinds in {"cert-manager.io": ["Certificate", "Issuer"], "monitoring.coreos.com": ["ServiceMonitor", "PrometheusRule"]}.items():
        for kind in kinds:
            define(plane.api, group, kind)
    for part in (generated_secrets, bootstrap_job, update_strategy, cert_manager, without_lookup):
        part(score, Release(plane, part.__name__.replace("_", "-"), EVERYTHING if part is generated_secrets else None, "--no-hooks"))


def define(api, group, kind):
    """A custom resource that accepts any fields."""
    plural, schema = kind.lower() + "s", {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": plural + "." + group}, "spec": {
        "group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
    assert until(lambda: kind in str(api.once("GET", "/apis/%s/v1" % group)))


def refuses(score, release, name, reason, *flags):
    code, text = release.attempt("upgrade", *flags)
    score.check(name, code == 1 and reason in text, text)


def generated_secrets(score, release):
    release.apply("install")
    secrets = release.secrets()
    certificates = {name: x509.load_pem_x509_certificate(files["tls.crt"]) for name, files in secrets.items() if name.endswith("-tls")}
    score.equal("only root's certificate names a user", {name: each.subject.rfc4514_string() for name, each in certificates.items() if each.subject},
                {"etcd-root-tls": "CN=root"})
    score.equal("the peer CA signs nothing else", [name for name, each in certificates.items() if "peer" in each.issuer.rfc4514_string()], ["etcd-peer-tls"])
    release.apply("upgrade", "--set=replicaCount=9,auth.rbac.users[0].name=other")
    score.check("an upgrade keeps every secret", all(release.secrets()[name] == files for name, files in secrets.items()))
    secrets = release.secrets()
    release.must("rollback", "etcd", "1", "--no-hooks")
    release.must("uninstall", "etcd")
    score.equal("the backups outlive the release", list(release.objects("persistentvolumeclaims")), ["etcd-backups"])
    release.apply("install", "--set=tls.extraDnsNames={etcd.example.com}")
    score.equal("after a rollback and a reinstallation, a new name changes only the certificates that need it",
                [name for name, files in release.secrets().items() if files != secrets[name]], ["etcd-proxy-tls", "etcd-server-tls"])
    refuses(score, release, "a new CA is refused", "would reject a new CA", "--set=tls.source=cert-manager")
    release.api.call("DELETE", release.path("secrets/etcd-join"))
    refuses(score, release, "a lost join secret is not replaced", "etcd-join is missing")

    release.name = "second-etcd"
    release.apply("install")
    workloads = {**release.objects("statefulsets", "apps/v1"), **release.objects("deployments", "apps/v1")}
    for name in workloads:
        selectors = [release.objects("services")[name]["spec"]["selector"],
                     release.objects("poddisruptionbudgets", "policy/v1")[name]["spec"]["selector"]["matchLabels"],
                     release.objects("networkpolicies", "networking.k8s.io/v1")[name]["spec"]["podSelector"]["matchLabels"]]
        score.equal("beside another release, the objects of %s select only its pods" % name, [
            other for selector in selectors for other, workload in workloads.items()
            if selector.items() <= workload["spec"]["template"]["metadata"]["labels"].items()], [name] * 3)


def bootstrap_job(score, release):
    def upgrade(*flags):
        release.apply("upgrade", *flags)
        return has_bootstrap(release.objects("jobs", "batch/v1")), resizes_first(charts.by_name(release.must("get", "hooks", "etcd")))

    release.apply("install", "--set=image.tag=mistyped")
    score.equal("an upgrade completes a failed installation", upgrade(), (True, False))
    job, = release.objects("jobs", "batch/v1")
    release.api.call("PATCH", release.path("jobs/%s/status" % job, "batch/v1"), {"status": {"succeeded": 1}})
    score.equal("a later upgrade does not bootstrap, although no member is ready", upgrade(), (False, True))
    release.api.call("PATCH", release.path("statefulsets/etcd/status", "apps/v1"), {"status": {"replicas": 3, "readyReplicas": 3}})
    score.equal("a running cluster is resized first, whatever the values say", upgrade("--set=initialClusterState=new"), (False, True))
    refuses(score, release, "a new join name is refused", "must remain cluster.local", "--set=clusterDomain=other.local")
    refuses(score, release, "a shrink with a change that may fail is refused", "an upgrade of its own", "--set=replicaCount=1,persistence.size=9Gi")
    refuses(score, release, "on request, so is any other change", "an upgrade of its own", "--set=replicaCount=1,minReadySeconds=7,shrinkSeparately=true")
    score.equal("by default, that is accepted", upgrade("--set=replicaCount=1,minReadySeconds=7"), (False, True))


def update_strategy(score, release):
    for side, kinds in (("true", ["OnDelete", "RollingUpdate", "OnDelete"]), ("false", ["OnDelete", "RollingUpdate"])):
        release.must("install", "etcd", charts.of_commit(LAST_RELEASE), "--no-hooks")
        for kind in kinds:
            release.apply("upgrade", "--set=updateStrategy.type=" + kind, "--server-side=" + side)
            score.equal("the strategy changes", release.objects("statefulsets", "apps/v1")["etcd"]["spec"]["updateStrategy"]["type"], kind)
        release.must("uninstall", "etcd")


def cert_manager(score, release):
    release.values = {"tls": {"source": "cert-manager"}}
    for verb, flags, foreign in (("install", [], set()), ("upgrade", ["--set=tls.certManager.clientIssuerRef.name=mine"], {"mine"})):
        release.apply(verb, *flags)
        requests = [item["spec"] for item in release.objects("certificates", "cert-manager.io/v1").values()]
        issuers = release.objects("issuers", "cert-manager.io/v1")
        needed = set(re.findall(r'"secretName": "(.*?)"', json.dumps([release.objects("statefulsets", "apps/v1"), issuers])))
        score.equal("cert-manager is asked for every TLS secret", needed - {request["secretName"] for request in requests}, {"etcd-join"})
        score.equal("every certificate has an issuer", {request["issuerRef"]["name"] for request in requests} - set(issuers), foreign)
    release.apply("upgrade", "--set=tls.source=existing", *("--set=tls.existingSecrets.%s=my-%s" % (name, name) for name in ("server", "peer", "root")))
    score.equal("existing secrets replace cert-manager", (release.objects("certificates", "cert-manager.io/v1"), list(release.secrets())),
                ({}, ["etcd", "etcd-join"]))


def without_lookup(score, release):
    for expected in (201, 422):
        statuses = {release.api.once("PATCH", "/api/v1/namespaces/default/secrets/%s?fieldManager=test" % name, item)[0]
                    for (kind, name), item in render().items() if kind == "Secret"}
        score.equal("`helm template` creates secrets, and cannot replace them", statuses, {expected})


if __name__ == "__main__":
    charts.need_helm()
    Score("helm_chart").run([package, templates, tenants, releases])
