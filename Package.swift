// swift-tools-version: 6.2
import PackageDescription

// Four folders, each holding a few small modules. The build refuses an import that is not declared here
// (`--explicit-target-dependency-import-check error`), so this file shows every dependency between modules.

/// SwiftPM requires target names to be unique among all packages of a build, so every target gets a prefix: this file says `Wire`, and the
/// sources import `EtcdWire`. C modules follow the convention of `CEtcdShim`.
func prefixed(_ name: String) -> String {
  switch name {
  case "etcd", "etcdctl", "etcdutl": name
  // `EtcdClient` is the public library.
  case "Client", "ClientTests": "EtcdInternal" + name
  case "CShim", "CLibevent", "COpenSSL", "CLMDB", "CLibyaml", "CCrypt", "CZlib", "CResolver", "CLibcurl",
    "CExpat":
    "CEtcd" + name.dropFirst()
  default: "Etcd" + name
  }
}

func dependencies(_ names: [String]) -> [Target.Dependency] { names.map { .target(name: prefixed($0)) } }

/// `make sanitize` sets this. The programs are optimized as in a release, but keep the run-time checks of a debug build.
let isSanitized: Bool = Context.environment["SANITIZED"] != nil

/// Ordinary cross-module optimization skips most `package` declarations. Nearly every function calls into these modules for a limit, a
/// buffer or a field of a message, so all of their code is made available for inlining and specialization.
let inlined: Set<String> = ["Base", "Platform", "Wire", "Checksums"]

/// Those modules export their specializations of the standard library as strong symbols. The copies are equivalent, so the linker may
/// pick any. Debug builds still reject duplicate symbols.
let inlinedLinking: LinkerSetting = .unsafeFlags(
  ["-Xlinker", "--allow-multiple-definition"], .when(configuration: .release))

/// Exclusivity checks would cost hundreds of instructions a request, so only debug and sanitized builds have them.
func releaseFlags(isInlined: Bool) -> [String] {
  if isSanitized { return ["-DDEBUG"] }
  // packaging/static/arm64.sh sets this. Debian's compiler has assertions, and one of them rejects those strong symbols.
  if Context.environment["DEFAULT_INLINING"] != nil { return ["-enforce-exclusivity=unchecked"] }
  return [
    isInlined ? "-enable-cmo-everything" : "-cross-module-optimization",
    "-enforce-exclusivity=unchecked",
  ]
}

/// Compiling a module as one unit takes a third less CPU time than compiling its files in batches.
let debugFlags: [String] = [
  "-whole-module-optimization", "-num-threads", "2", "-no-emit-module-separately-wmo", "-Xfrontend",
  "-enable-single-module-llvm-emission", "-index-ignore-system-modules", "-index-ignore-clang-modules",
]

/// Warnings are errors only where the Makefile or a script sets one of these variables. In a dependency, a newer compiler's warning must
/// not fail the application's build, and the setting conflicts with the `-suppress-warnings` that Xcode passes.
let isOwnBuild: Bool = ["WITHOUT_CLIENT", "STRICT_ETCD_BUILD"].contains { Context.environment[$0] != nil }
let warnings: [SwiftSetting] = isOwnBuild ? [.treatAllWarnings(as: .error)] : []

func settings(isInlined: Bool = false) -> [SwiftSetting] {
  [.enableUpcomingFeature("ExistentialAny"), .enableUpcomingFeature("MemberImportVisibility")] + warnings + [
    .unsafeFlags(releaseFlags(isInlined: isInlined), .when(configuration: .release)),
    .unsafeFlags(debugFlags, .when(configuration: .debug)),
  ]
}

/// These modules compile while most others wait, so they use all cores. Each of the others is one unit for LLVM, which then compiles
/// shared specialisations once instead of once a file.
let awaited: Set<String> = ["Base", "Wire", "Server"]

/// Reads and writes of keys do not pass these modules, so they are optimised for size.
let cold: Set<String> = [
  "Config", "Diagnosis", "Console", "Fetch", "Discovery", "Bootstrap", "MemberPages", "CLI", "OfflineCommands",
  "V2Commands", "V3Commands", "Join", "JoinSecret", "JoinHost", "Lifecycle",
]

func module(_ name: String, _ path: String, uses: [String] = [], exclude: [String] = []) -> Target {
  let flags: [String] =
    (cold.contains(name) ? ["-Osize"] : [])
    + (awaited.contains(name) ? [] : ["-Xfrontend", "-enable-single-module-llvm-emission"])
  return .target(
    name: prefixed(name), dependencies: dependencies(uses), path: "Sources/\(path)",
    exclude: exclude,
    swiftSettings: settings(isInlined: inlined.contains(name)) + [
      .unsafeFlags(flags, .when(configuration: .release))
    ],
    linkerSettings: inlined.contains(name) ? [inlinedLinking] : [])
}

func program(_ name: String, _ path: String, uses: [String]) -> Target {
  .executableTarget(
    name: prefixed(name), dependencies: dependencies(uses), path: "Sources/\(path)",
    swiftSettings: settings())
}

/// Code that tests share.
func support(_ name: String, uses: [String]) -> Target {
  .target(
    name: prefixed(name), dependencies: dependencies(uses), path: "Tests/Support/\(name)",
    swiftSettings: settings())
}

func tests(_ name: String, uses: [String]) -> Target {
  .testTarget(
    name: prefixed(name), dependencies: dependencies(uses), path: "Tests/\(name)",
    swiftSettings: settings())
}

/// `pkgConfig` is nil where the headers lie in the usual place: then a program is linked with the library only if one of its
/// modules uses it.
func system(_ name: String, in folder: String = "Common/Core/System", pkgConfig: String? = nil, apt: String)
  -> Target
{
  .systemLibrary(
    name: prefixed(name), path: "Sources/\(folder)/\(name)", pkgConfig: pkgConfig,
    providers: [.apt([apt])])
}

let package = Package(
  name: "etcd-swift",
  products: [
    .executable(name: "etcd", targets: ["etcd"]),
    .executable(name: "etcdctl", targets: ["etcdctl"]),
    .executable(name: "etcdutl", targets: ["etcdutl"]),
    .executable(name: "wiregen", targets: [prefixed("WireGenerator")]),
    .executable(name: "fuzz", targets: [prefixed("Fuzzer")]),
    .executable(name: "simulate", targets: [prefixed("Simulator")]),
    .executable(name: "simulate-join", targets: [prefixed("JoinSimulator")]),
  ],
  targets: [
    system("CLibevent", pkgConfig: "libevent_core", apt: "libevent-dev"),
    system("COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
    system("CLMDB", in: "Member/Storage/Storage/LMDB", pkgConfig: "lmdb", apt: "liblmdb-dev"),
    system("CLibyaml", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
    system("CCrypt", apt: "libcrypt-dev"),
    system("CZlib", apt: "zlib1g-dev"),
    system("CExpat", apt: "libexpat1-dev"),
    system("CResolver", apt: "libc6-dev"),
    // Loads libcurl at run time, when the first fetch needs it.
    .target(name: prefixed("CLibcurl"), path: "Sources/Common/Core/System/CLibcurl"),
    .target(name: prefixed("CShim"), path: "Sources/Common/Core/System/CShim", cSettings: [.define("_GNU_SOURCE")]),

    module("Base", "Common/Core/Base", uses: ["CShim"]),
    module("Platform", "Common/Core/Platform", uses: ["Base", "CShim"]),
    module("Wire", "Common/Wire", uses: ["Base"], exclude: ["Protos", "WireGenerator"]),
    module("Config", "Common/Config", uses: ["Base", "Platform", "CLibyaml"]),
    module("Diagnosis", "Common/Diagnosis", uses: ["Base"]),
    module("Event", "Common/Network/Event", uses: ["Base", "Platform", "CLibevent", "CShim"]),
    module("TLS", "Common/Network/TLS", uses: ["Base", "Platform", "COpenSSL", "CShim"]),
    module("Compression", "Common/Network/Compression", uses: ["Base", "CZlib"]),
    module("HTTP", "Common/Network/HTTP", uses: ["Base", "Compression"]),
    module("Console", "Member/API/Console", uses: ["Base", "HTTP", "CShim"], exclude: ["Web"]),
    module("Client", "Common/Network/Client", uses: ["Base", "Wire", "Event", "TLS", "HTTP", "Transport"]),
    module(
      "Telemetry", "Common/Telemetry/Telemetry",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "Compression", "HTTP", "Transport",
        "CShim",
      ]),
    module("Transport", "Common/Network/Transport", uses: ["Base", "Platform", "Config", "Event", "TLS", "HTTP"]),
    module(
      "Lifecycle", "Common/Lifecycle", uses: ["Base", "Platform", "Config", "Event", "Telemetry", "CShim"]),
    module(
      "Tracing", "Common/Telemetry/Tracing",
      uses: ["Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Client", "Telemetry"]),
    module("Fetch", "Common/Network/Fetch", uses: ["Base", "TLS", "CLibcurl"]),
    module(
      "Discovery", "Discovery",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Transport", "Client", "Fetch",
        "CResolver", "CShim",
      ]),
    module("Raft", "Member/Consensus/Raft", uses: ["Base", "Wire"]),
    module("Checksums", "Member/Storage/Checksums", uses: ["Base"]),
    module(
      "Storage", "Member/Storage/Storage",
      uses: ["Base", "Platform", "Wire", "Checksums", "COpenSSL", "CLMDB", "CShim"],
      exclude: ["LMDB/CLMDB"]),
    module("V2Tree", "Member/State/V2Tree", uses: ["Base", "Wire"]),
    module("Watchers", "Member/State/Watchers", uses: ["Base", "Wire"]),
    module("StateMachine", "Member/State/StateMachine", uses: ["Base", "Wire", "Storage", "V2Tree", "Watchers"]),
    module("Recovery", "Member/Operations/Recovery", uses: ["Base", "Wire", "Storage", "V2Tree", "StateMachine"]),
    module(
      "Replica", "Member/Consensus/Replica",
      uses: [
        "Base", "Wire", "Diagnosis", "Raft", "Storage", "V2Tree", "Watchers", "StateMachine", "Recovery",
        "Times",
      ]),
    module(
      "Services", "Member/API/Services",
      uses: [
        "Base", "Wire", "Event", "TLS", "HTTP", "Telemetry", "Transport", "Storage", "V2Tree", "Watchers",
        "StateMachine", "Tracing",
      ]),
    module(
      "Backup", "Member/Operations/Backup",
      uses: [
        "Base", "Platform", "Wire", "Diagnosis", "TLS", "Fetch", "Storage", "V2Tree", "CExpat", "CShim",
        "Times",
      ]),
    module(
      "Monitoring", "Member/Operations/Monitoring",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "HTTP", "Telemetry", "Transport",
        "Raft",
        "Storage", "V2Tree", "Watchers", "StateMachine", "Replica", "Services", "CShim", "Times", "Tracing",
      ]),
    module(
      "Interfaces", "Member/Server/Interfaces",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "HTTP", "Storage", "V2Tree", "StateMachine", "Replica",
        "Services", "Monitoring", "Recovery", "Tracing",
      ]),
    module(
      "API", "Member/API/MemberServices",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Telemetry", "Transport", "Discovery",
        "Storage", "V2Tree", "Watchers", "StateMachine", "Replica", "Services", "Monitoring", "Interfaces",
        "Recovery", "CCrypt", "Tracing",
      ]),
    module(
      "Transfer", "Member/Peers/Transfer",
      uses: [
        "Base", "Platform", "Wire", "Event", "HTTP", "Telemetry", "Transport", "Checksums", "Storage", "V2Tree",
        "StateMachine", "Replica", "Monitoring", "Interfaces", "CShim",
      ]),
    module(
      "Peers", "Member/Peers/Peers",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "HTTP", "Telemetry", "Transport",
        "Raft", "Storage", "V2Tree", "StateMachine", "Replica", "Monitoring", "Interfaces", "Recovery",
        "Transfer",
      ]),
    module(
      "MemberPages", "Member/API/MemberPages",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "HTTP", "Console", "Telemetry", "Transport",
        "Raft", "Storage", "V2Tree", "Watchers", "StateMachine", "Replica", "Services", "Monitoring",
        "Interfaces", "API", "Peers", "Recovery", "CShim",
      ]),
    module(
      "Bootstrap", "Member/Server/Bootstrap",
      uses: [
        "Base", "Wire", "Config", "Event", "TLS", "Discovery", "Raft", "Storage", "V2Tree", "StateMachine",
        "Replica", "Monitoring", "Peers", "Transfer", "Recovery", "Diagnosis", "CShim",
      ]),
    module("Times", "Member/Consensus/Times", uses: ["Base"]),
    module("Join", "Member/Operations/Join", uses: ["Base", "Diagnosis"]),
    module("JoinSecret", "Member/Operations/JoinSecret", uses: ["Base", "Platform", "Config", "TLS"]),
    module(
      "JoinHost", "Member/Operations/JoinHost",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "HTTP", "Telemetry", "Transport",
        "Discovery", "Raft", "Storage", "StateMachine", "Recovery", "Replica", "Backup", "Monitoring",
        "Interfaces", "Peers", "Bootstrap", "Join", "JoinSecret", "Lifecycle", "CShim", "V2Tree",
      ]),
    module(
      "Server", "Member/Server/Server",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "HTTP", "Telemetry", "Transport",
        "Discovery", "Raft", "Storage", "V2Tree", "Watchers", "StateMachine", "Replica", "Services", "Backup",
        "Monitoring",
        "Interfaces", "API", "Peers", "Transfer", "MemberPages", "Bootstrap", "Recovery", "JoinHost",
        "JoinSecret", "Lifecycle", "CShim", "Times", "Tracing",
      ]),
    module("Mirror", "Proxy/Answers/Mirror", uses: ["Base", "Wire", "Storage", "V2Tree", "Watchers", "StateMachine"]),
    module("ProxyHistory", "Proxy/Upstream/ProxyHistory", uses: ["Base"]),
    module(
      "Upstream", "Proxy/Upstream/Upstream",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Client", "Transport", "Discovery",
        "Telemetry", "ProxyHistory", "CShim",
      ]),
    module("Policy", "Proxy/Pipeline/Policy", uses: ["Base", "Wire", "Config", "TLS", "HTTP"]),
    module(
      "Downstream", "Proxy/Server/Downstream",
      uses: ["Base", "Platform", "Config", "Event", "HTTP", "Telemetry", "Transport", "Lifecycle"]),
    module(
      "TCPGateway", "Proxy/TCPGateway",
      uses: [
        "Base", "Platform", "Event", "HTTP", "Telemetry", "Transport", "Upstream", "ProxyHistory", "Downstream",
      ]),
    module(
      "Forwarding", "Proxy/Answers/Forwarding",
      uses: [
        "Base", "Wire", "Event", "HTTP", "Client", "Telemetry", "Transport", "Services", "Upstream",
        "Downstream", "Policy", "Tracing",
      ]),
    module(
      "Mirroring", "Proxy/Answers/Mirroring",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Client", "Telemetry", "Storage",
        "V2Tree", "StateMachine", "Services", "Mirror", "ProxyHistory", "Upstream", "Downstream", "Policy",
        "Forwarding",
      ]),
    module(
      "Sharing", "Proxy/Answers/Sharing",
      uses: [
        "Base", "Wire", "Event", "HTTP", "Client", "Telemetry", "Watchers", "StateMachine", "Services",
        "Mirror", "Upstream", "Downstream", "Policy", "Forwarding", "Mirroring",
      ]),
    module(
      "Leasing", "Proxy/Answers/Leasing",
      uses: [
        "Base", "Wire", "Event", "HTTP", "Client", "Telemetry", "Services", "Upstream", "Downstream", "Policy",
        "Forwarding", "Sharing",
      ]),
    module(
      "Tenancy", "Proxy/Pipeline/Tenancy",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "HTTP", "Telemetry", "Services", "Upstream",
        "Downstream",
        "Policy", "Forwarding",
      ]),
    module(
      "Pipeline", "Proxy/Pipeline/Pipeline",
      uses: [
        "Base", "Wire", "Config", "Event", "HTTP", "Console", "Client", "Telemetry", "Transport", "Services",
        "ProxyHistory", "Upstream", "Downstream", "Policy", "Forwarding", "Mirroring", "Sharing", "Leasing",
        "Tenancy", "Diagnosis", "TLS",
      ]),
    module(
      "ProxyServer", "Proxy/Server/ProxyServer",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "TLS", "HTTP", "Telemetry", "Transport", "Mirror",
        "Upstream", "Downstream", "Forwarding", "Pipeline", "Lifecycle", "Tracing", "Tenancy", "Discovery",
        "TCPGateway",
      ]),
    program(
      "etcd", "Member/Server/etcd",
      uses: [
        "Base", "Platform", "Config", "Event", "Telemetry", "Transport", "Discovery", "Storage", "Server",
        "Peers", "JoinHost", "ProxyServer", "Lifecycle", "CLI", "OfflineCommands", "Tracing",
        "TLS",
      ]),
    module(
      "CLI", "Member/Tools/CLI",
      uses: ["Base", "Platform", "Wire", "Config", "Event", "TLS", "Client", "Discovery"]),
    module(
      "OfflineCommands", "Member/Tools/OfflineCommands",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "Storage", "V2Tree", "StateMachine",
        "Backup", "CLI", "Times",
      ]),
    module(
      "V2Commands", "Member/Tools/V2Commands",
      uses: [
        "Base", "Platform", "Config", "Event", "TLS", "HTTP", "Client", "Transport", "CLI", "OfflineCommands",
      ]),
    module(
      "V3Commands", "Member/Tools/V3Commands",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "TLS", "Client", "Storage", "StateMachine",
        "CLI", "OfflineCommands", "Times", "HTTP", "Join", "JoinSecret",
      ]),
    program("etcdctl", "Member/Tools/etcdctl", uses: ["Platform", "Config", "CLI", "V2Commands", "V3Commands"]),
    program("etcdutl", "Member/Tools/etcdutl", uses: ["Config", "CLI", "OfflineCommands"]),
    program("WireGenerator", "Common/Wire/WireGenerator", uses: ["Base", "Platform"]),

    tests("BaseTests", uses: ["Base", "CShim"]),
    tests("PlatformTests", uses: ["Base", "Platform"]),
    tests("WireTests", uses: ["Base", "Wire"]),
    tests(
      "ToolsTests",
      uses: [
        "Base", "Wire", "Config", "Diagnosis", "Event", "HTTP", "Client", "StateMachine", "CLI",
        "OfflineCommands", "V2Commands", "V3Commands", "MemoryNetwork",
      ]),
    tests("DiagnosisTests", uses: ["Base", "Diagnosis"]),
    tests("ConfigTests", uses: ["Base", "Config"]),
    tests("EventTests", uses: ["Base", "Platform", "Event"]),
    tests("TLSTests", uses: ["Base", "TLS", "COpenSSL"]),
    tests("HTTPTests", uses: ["Base", "HTTP"]),
    tests("TransportTests", uses: ["Base", "Config", "Event", "TLS", "HTTP", "Transport", "MemoryNetwork"]),
    tests(
      "TelemetryTests",
      uses: [
        "Base", "Platform", "Wire", "Config", "Diagnosis", "Event", "HTTP", "Telemetry", "Transport",
        "MemoryNetwork",
      ]),
    tests("TracingTests", uses: ["Base", "HTTP", "Tracing", "MemoryNetwork"]),
    tests("ClientTests", uses: ["Base", "Wire", "Event", "HTTP", "Client", "MemoryNetwork"]),
    tests("DiscoveryTests", uses: ["Base", "Platform", "Wire", "Config", "Discovery", "CShim"]),
    support("Golden", uses: []),
    support("KeyIndexCheck", uses: ["Base", "StateMachine"]),
    support("MemoryNetwork", uses: ["Base", "Event", "HTTP"]),
    support("MemoryStore", uses: ["Base", "Storage"]),
    tests("BackupTests", uses: ["Base", "Platform", "Wire", "Diagnosis", "Storage", "Backup", "Times"]),
    tests("JoinTests", uses: ["Base", "Diagnosis", "Join"]),
    tests("RaftTests", uses: ["Base", "Wire", "Raft", "Golden"]),
    tests("StorageTests", uses: ["Base", "Platform", "Wire", "Checksums", "Storage", "MemoryStore"]),
    tests(
      "ReplicaTests",
      uses: ["Base", "Wire", "Raft", "Storage", "V2Tree", "StateMachine", "Replica", "MemoryStore"]),
    tests(
      "RecoveryTests", uses: ["Base", "Wire", "Storage", "V2Tree", "StateMachine", "Recovery", "MemoryStore"]),
    tests("V2TreeTests", uses: ["Base", "Wire", "V2Tree", "Golden"]),
    tests("WatchersTests", uses: ["Base", "Wire", "Watchers"]),
    tests(
      "StateMachineTests",
      uses: [
        "Base", "Wire", "Storage", "V2Tree", "Watchers", "StateMachine", "Golden", "KeyIndexCheck",
        "MemoryStore",
      ]),
    tests(
      "ServicesTests",
      uses: [
        "Base", "Wire", "Event", "HTTP", "Telemetry", "Storage", "Watchers", "StateMachine", "Services",
        "MemoryNetwork",
      ]),
    support(
      "MemoryMember",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "HTTP", "Telemetry", "Storage", "V2Tree", "StateMachine",
        "Replica", "Services", "Monitoring", "Interfaces", "API", "MemoryNetwork", "Recovery",
      ]),
    tests(
      "MonitoringTests",
      uses: [
        "Base", "Platform", "Wire", "Diagnosis", "Telemetry", "Transport", "Storage", "StateMachine",
        "Services", "Monitoring",
        "MemoryNetwork", "MemoryStore",
      ]),
    tests(
      "APITests",
      uses: [
        "Base", "Platform", "Wire", "Config", "Event", "HTTP", "Telemetry", "V2Tree", "Watchers",
        "StateMachine",
        "Services", "Monitoring", "Interfaces", "API", "MemoryNetwork", "MemoryMember", "Storage",
        "MemoryStore",
      ]),
    tests(
      "PeersTests",
      uses: [
        "Base", "Wire", "Config", "Diagnosis", "Event", "HTTP", "Telemetry", "Transport", "Raft", "Storage",
        "V2Tree", "StateMachine", "Replica", "Monitoring", "Interfaces", "Peers", "MemoryNetwork",
        "MemoryMember", "Recovery", "Transfer",
      ]),
    tests(
      "TransferTests",
      uses: ["Base", "Wire", "Storage", "V2Tree", "StateMachine", "Monitoring", "Transfer", "MemoryStore"]),
    tests(
      "MemberPagesTests",
      uses: [
        "Base", "Wire", "Event", "HTTP", "Console", "Telemetry", "StateMachine", "Monitoring", "Interfaces",
        "MemberPages", "MemoryNetwork", "MemoryMember",
      ]),
    tests(
      "BootstrapTests",
      uses: [
        "Base", "Wire", "Config", "Raft", "Storage", "V2Tree", "StateMachine", "Recovery", "Bootstrap",
        "MemoryStore",
      ]),
    tests(
      "ServerTests",
      uses: [
        "Base", "Wire", "Config", "Diagnosis", "Event", "Raft", "Storage", "V2Tree", "StateMachine", "Replica",
        "Backup", "Monitoring", "Interfaces", "API", "Bootstrap", "Server", "MemoryNetwork", "MemoryStore",
        "MemoryMember", "Join", "JoinHost",
      ]),
    tests(
      "ProxyTests",
      uses: [
        "Base", "Wire", "Config", "Event", "TLS", "HTTP", "Client", "Transport", "Discovery", "StateMachine",
        "Upstream", "Downstream", "Policy", "TCPGateway", "Forwarding", "Sharing", "Leasing", "Pipeline",
        "ProxyServer", "ProxyHistory", "Tenancy", "MemoryNetwork",
      ]),
    tests(
      "MirrorTests",
      uses: ["Base", "Wire", "Storage", "V2Tree", "Watchers", "StateMachine", "Mirror", "MemoryStore"]),
    .target(
      name: prefixed("FuzzTargets"),
      dependencies: dependencies([
        "Base", "Wire", "Config", "HTTP", "Storage", "V2Tree", "StateMachine", "Discovery", "KeyIndexCheck",
        "MemoryStore",
      ]),
      path: "Tests/Fuzz/Targets", swiftSettings: settings()),
    .executableTarget(
      name: prefixed("Fuzzer"), dependencies: dependencies(["Base", "FuzzTargets"]), path: "Tests/Fuzz/Program",
      swiftSettings: settings()),
    tests("FuzzTests", uses: ["Base", "FuzzTargets"]),
    .executableTarget(
      name: prefixed("Simulator"),
      dependencies: dependencies([
        "Base", "Wire", "Raft", "Storage", "V2Tree", "Watchers", "StateMachine", "Replica", "Mirror",
        "MemoryStore", "Recovery", "ProxyHistory",
      ]),
      path: "Tests/Simulate",
      exclude: ["Mutations", "run.sh", "mutants.sh"], swiftSettings: settings()),
    .executableTarget(
      name: prefixed("JoinSimulator"), dependencies: dependencies(["Base", "Diagnosis", "Join"]),
      path: "Tests/SimulateJoin",
      swiftSettings: settings()
    ),
  ],
  swiftLanguageModes: [.v6]
)

// The client library and its companions. They are portable, use no module from above, and alone have dependencies. The Makefile and the
// scripts set WITHOUT_CLIENT, so that building the programs fetches nothing. Tests/ClientLibrary is the package that tests them.
if Context.environment["WITHOUT_CLIENT"] == nil {
  package.platforms = [.macOS(.v15)]
  package.dependencies = [
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/grpc/grpc-swift-protobuf.git", from: "2.4.0"),
    .package(url: "https://github.com/apple/swift-protobuf.git", from: "1.39.0", traits: []),
    .package(url: "https://github.com/apple/swift-nio.git", from: "2.96.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.34.0"),
    .package(url: "https://github.com/apple/swift-crypto.git", "3.12.3"..<"5.0.0"),
    .package(url: "https://github.com/apple/swift-async-algorithms.git", from: "1.0.0"),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.6.0"),
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.7.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.0"),
    .package(url: "https://github.com/apple/swift-configuration.git", from: "1.0.0", traits: []),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.8.0"),
    .package(url: "https://github.com/swiftlang/swift-subprocess.git", from: "1.0.0", traits: []),
  ]
  let libraries: [(name: String, uses: [Target.Dependency])] = [
    (
      "EtcdClient",
      [
        .product(name: "GRPCCore", package: "grpc-swift-2"),
        .product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport"),
        .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf"),
        .product(name: "SwiftProtobuf", package: "swift-protobuf"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "NIOSSL", package: "swift-nio-ssl"),
        .product(name: "Crypto", package: "swift-crypto"),
        .product(name: "AsyncAlgorithms", package: "swift-async-algorithms"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "CoreMetrics", package: "swift-metrics"),
        .product(name: "Tracing", package: "swift-distributed-tracing"),
      ]
    ),
    (
      "EtcdServiceLifecycle",
      ["EtcdClient", .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")]
    ),
    ("EtcdConfiguration", ["EtcdClient", .product(name: "Configuration", package: "swift-configuration")]),
    (
      "EtcdTesting",
      [
        "EtcdClient", .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "Subprocess", package: "swift-subprocess"),
      ]
    ),
  ]
  for (name, uses) in libraries {
    package.products.append(Product.library(name: name, targets: [name]))
    package.targets.append(
      .target(
        name: name, dependencies: uses, path: "Sources/Common/SwiftClient/\(name)",
        swiftSettings: ["ExistentialAny", "MemberImportVisibility", "InternalImportsByDefault"].map {
          .enableUpcomingFeature($0)
        } + warnings))
  }
}

// SwiftPM builds one product or everything, and all unit tests are one product. ONLY_TARGETS names the targets to keep, separated by commas
// or spaces. Everything that they do not depend on is left out of the build.
if let roots = Context.environment["ONLY_TARGETS"]?.split(whereSeparator: ", ".contains), !roots.isEmpty {
  var kept: Set<String> = []
  var pending = roots.map { prefixed(String($0)) }
  while let name = pending.popLast() {
    guard let target = package.targets.first(where: { $0.name == name }) else {
      fatalError("no target is named \(name)")
    }
    guard kept.insert(name).inserted else { continue }
    for case .targetItem(let dependency, _) in target.dependencies { pending.append(dependency) }
  }
  package.targets.removeAll { !kept.contains($0.name) }
  package.products.removeAll { ($0 as? Product.Executable)?.targets.allSatisfy(kept.contains) != true }
}
