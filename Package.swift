// swift-tools-version: 6.2
import PackageDescription

// This file lists the modules by their folders. ARCHITECTURE.md gives the responsibility of each one.
// A module may import those that it `uses`, and whatever they use in turn. `make` rejects any other import.

// MARK: Modules

let common: [Target] = [
  cModule("Common/Core/System/CShim", uses: "COpenSSL"),
  cModule("Common/Core/System/CLibcurl"),
  system("Common/Core/System/CLibevent", pkgConfig: "libevent_core", apt: "libevent-dev"),
  system("Common/Core/System/COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
  system("Common/Core/System/CLibyaml", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
  system("Common/Core/System/CCrypt", apt: "libcrypt-dev"),
  system("Common/Core/System/CZlib", apt: "zlib1g-dev"),
  system("Common/Core/System/CExpat", apt: "libexpat1-dev"),
  system("Common/Core/System/CResolver", apt: "libc6-dev"),
  system("Common/Core/System/CXattr", apt: "libc6-dev"),
  module("Common/Core/Runtime"),
  module("Common/Core/Buffers", uses: "Runtime", "CShim"),
  module("Common/Core/Base", uses: "Buffers"),
  module("Common/Core/Platform", uses: "Base"),

  module("Common/Wire", uses: "Base", exclude: ["Protos", "WireGenerator"]),
  program("Common/Wire/WireGenerator", uses: "Platform"),
  module("Common/Settings", uses: "Platform"),
  module("Common/Config", uses: "Settings", "CLibyaml"),

  module("Common/Network/Event", uses: "Platform", "CLibevent", "CResolver"),
  module("Common/Network/TLS", uses: "Platform", "COpenSSL"),
  module("Common/Network/Compression", uses: "Base", "CZlib"),
  module("Common/Network/HTTP", uses: "Compression"),
  module("Common/Network/Transport", uses: "Settings", "Event", "TLS", "HTTP"),
  module("Common/Network/Client", uses: "Wire", "Transport"),
  module("Common/Network/Fetch", uses: "TLS", "CLibcurl"),

  module("Common/Observability/Process", uses: "Settings", "Event", "HTTP"),
  module("Common/Observability/Telemetry", uses: "Wire", "Transport", "Process"),
  module("Common/Observability/Tracing", uses: "Client", "Telemetry"),
  module("Common/Lifecycle", uses: "Config", "Telemetry"),
]

let discovery: [Target] = [
  module("Discovery", uses: "Client", "Fetch")
]

let member: [Target] = [
  system("Member/Storage/LMDB/CLMDB", pkgConfig: "lmdb", apt: "liblmdb-dev"),
  module("Member/Storage/Checksums", uses: "Base"),
  module("Member/Storage/Disk", uses: "Platform"),
  module("Member/Storage/WAL", uses: "Wire", "Disk"),
  module("Member/Storage/Backend", uses: "Platform", "Wire", "Checksums", "Disk", "COpenSSL"),
  module("Member/Storage/LMDB", uses: "Backend", "CLMDB", exclude: ["CLMDB"]),
  module("Member/Storage/StoreFiles", uses: "WAL", "LMDB"),

  module("Member/State/Watchers", uses: "Wire"),
  module("Member/State/MVCC", uses: "Backend", "Watchers"),
  module("Member/State/V2Tree", uses: "Wire"),
  module("Member/State/StateMachine", uses: "StoreFiles", "MVCC", "V2Tree"),
  module("Member/State/Times", uses: "Base"),

  module("Member/Operations/Diagnosis", uses: "Base"),
  module("Member/Operations/CertificateExpiry", uses: "Telemetry", "Diagnosis"),
  module("Member/Operations/Recovery", uses: "StateMachine"),
  module(
    "Member/Operations/Backup", uses: "Event", "Fetch", "WAL", "Backend", "V2Tree", "Times", "Diagnosis",
    "CExpat"),
  module("Member/Operations/Join", uses: "Diagnosis"),
  module("Member/Operations/StartPlan", uses: "Config", "Recovery", "Join"),
  module("Member/Operations/JoinSecret", uses: "Config", "TLS"),

  module("Member/Consensus/Raft", uses: "Wire"),
  module("Member/Consensus/Replica", uses: "Raft", "Times", "Diagnosis", "Recovery"),

  module("Member/Services", uses: "Tracing", "StateMachine"),
  module("Member/Monitoring", uses: "JoinSecret", "Replica", "CertificateExpiry", "Services"),
  module("Member/Interfaces", uses: "Monitoring"),

  module("Member/Replication/Transfer", uses: "Interfaces"),
  module("Member/Replication/Peers", uses: "Transfer"),

  cModule("Member/API/Console/CConsole"),
  module("Member/API/Console/ConsoleFiles", uses: "Base", "CConsole"),
  module("Member/API/Console", uses: "HTTP", "ConsoleFiles", exclude: ["Web", "CConsole", "ConsoleFiles"]),
  module("Member/API/Crypt", uses: "Base", "CCrypt"),
  module("Member/API/MemberServices", uses: "Discovery", "Interfaces", "Crypt"),
  module("Member/API/MemberPages", uses: "Peers", "Console", "MemberServices"),

  module("Member/Startup/JoinHost", uses: "Lifecycle", "Backup", "JoinSecret", "Bootstrap"),
  module("Member/Startup/Bootstrap", uses: "Discovery", "StartPlan", "Peers"),

  module("Member/Server", uses: "JoinHost", "MemberPages"),

  module("Member/Tools/CLI", uses: "JoinSecret", "Discovery"),
  module("Member/Tools/OfflineCommands", uses: "Recovery", "Backup", "CLI"),
  module("Member/Tools/V2Commands", uses: "OfflineCommands"),
  module("Member/Tools/V3Support", uses: "StateMachine", "CLI"),
  module("Member/Tools/AdminCommands", uses: "Join", "JoinSecret", "OfflineCommands", "Process", "V3Support"),
  module("Member/Tools/Agents", uses: "Process", "V3Support", "CXattr"),
  module("Member/Tools/V3Commands", uses: "AdminCommands", "Agents"),
]

let proxy: [Target] = [
  module("Proxy/Connections/ProxyHistory", uses: "Base"),
  module("Proxy/Connections/Upstream", uses: "Telemetry", "Discovery", "Disk", "Diagnosis", "ProxyHistory"),
  module("Proxy/Connections/Downstream", uses: "Lifecycle", "CertificateExpiry"),

  module("Proxy/Policy", uses: "Wire", "Settings", "TLS", "HTTP"),

  module("Proxy/Answers/Forwarding", uses: "Services", "Upstream", "Policy", "Downstream"),
  module("Proxy/Answers/Mirror", uses: "StateMachine"),
  module("Proxy/Answers/Mirroring", uses: "Forwarding", "Mirror", "MemberServices"),
  module("Proxy/Answers/Sharing", uses: "Mirroring"),
  module("Proxy/Answers/Leasing", uses: "Sharing"),

  module("Proxy/Tenancy", uses: "Forwarding"),
  module("Proxy/Pipeline", uses: "Console", "Leasing", "Tenancy"),
  module("Proxy/TCPGateway", uses: "Upstream", "Downstream"),
  module("Proxy/ProxyServer", uses: "Pipeline", "TCPGateway"),
]

let programs: [Target] = [
  module("Programs/Launch", uses: "Server", "ProxyServer"),
  program("Programs/etcd", uses: "Launch", "OfflineCommands"),
  program("Programs/etcdctl", uses: "V2Commands", "V3Commands"),
  program("Programs/etcdutl", uses: "OfflineCommands"),
]

let testing: [Target] = [
  support("Support/Golden"),
  support("Support/KeyIndexCheck", uses: "StateMachine"),
  support("Support/MemoryNetwork", uses: "Event", "HTTP"),
  support("Support/MemoryStore", uses: "Backend"),
  support("Support/MemoryMember", uses: "MemberServices", "MemoryNetwork"),
  support(
    "Fuzz/Targets", name: "FuzzTargets", uses: "Config", "Discovery", "Peers", "KeyIndexCheck", "MemoryStore"),
  tester("Fuzz/Program", name: "Fuzzer", uses: "FuzzTargets"),
  .target(name: prefixed("CFibers"), path: "Tests/Support/CFibers"),
  tester(
    "Simulate", name: "Simulator", uses: "Launch", "V3Commands", "MemoryStore", "CFibers",
    exclude: ["Mutations", "UndrawnFlags.txt", "run.sh", "mutants.sh"], hasOneThread: true),

  tests("Common/Config", uses: "Config"),
  tests("Common/Core/Base", uses: "Base"),
  tests("Common/Core/Platform", uses: "Platform"),
  tests("Common/Network/Client", uses: "Client", "MemoryNetwork"),
  tests("Common/Network/Event", uses: "Event"),
  tests("Common/Network/HTTP", uses: "HTTP"),
  tests("Common/Network/TLS", uses: "TLS"),
  tests("Common/Network/Transport", uses: "Transport", "MemoryNetwork"),
  tests("Common/Observability", uses: "Telemetry", "MemoryNetwork", exclude: ["Tracing"]),
  tests("Common/Observability/Tracing", uses: "Tracing", "MemoryNetwork"),
  tests("Common/Wire", uses: "Wire"),
  tests("Discovery", uses: "Discovery"),
  tests("Member/API/MemberPages", uses: "MemberPages", "MemoryMember"),
  tests("Member/API/MemberServices", uses: "MemoryStore", "MemoryMember"),
  tests("Member/Consensus/Raft", uses: "Raft", "Golden"),
  tests("Member/Consensus/Replica", uses: "Replica", "MemoryStore"),
  tests("Member/Monitoring", uses: "Monitoring", "MemoryNetwork", "MemoryStore"),
  tests("Member/Operations/Backup", uses: "Backup"),
  tests("Member/Operations/Diagnosis", uses: "CertificateExpiry"),
  tests("Member/Operations/Join", uses: "Join"),
  tests("Member/Operations/Recovery", uses: "Recovery", "MemoryStore"),
  tests("Member/Operations/StartPlan", uses: "StartPlan"),
  tests("Member/Replication/Peers", uses: "Peers", "MemoryMember"),
  tests("Member/Replication/Transfer", uses: "Transfer", "MemoryStore"),
  tests("Member/Server", uses: "Server", "MemoryStore", "MemoryMember"),
  tests("Member/Services", uses: "Services", "MemoryNetwork"),
  tests("Member/Startup/Bootstrap", uses: "JoinHost", "MemoryStore"),
  tests("Member/State", uses: "Golden", "KeyIndexCheck", "MemoryStore", exclude: ["V2Tree", "Watchers"]),
  tests("Member/State/V2Tree", uses: "V2Tree", "Golden"),
  tests("Member/State/Watchers", uses: "Watchers"),
  tests("Member/Storage", uses: "StoreFiles", "MemoryStore"),
  tests("Member/Tools", uses: "V2Commands", "V3Commands", "MemoryNetwork"),
  tests("Proxy", uses: "ProxyServer", "MemoryNetwork", "MemoryStore", exclude: ["Answers/Mirror"]),
  tests("Proxy/Answers/Mirror", uses: "Mirror", "MemoryStore"),
  tests("Fuzz", uses: "FuzzTargets"),
]

let package = Package(
  name: "etcd-swift",
  products: [
    .executable(name: "etcd", targets: ["etcd"]),
    .executable(name: "etcdctl", targets: ["etcdctl"]),
    .executable(name: "etcdutl", targets: ["etcdutl"]),
    .executable(name: "wiregen", targets: [prefixed("WireGenerator")]),
    .executable(name: "fuzz", targets: [prefixed("Fuzzer")]),
    .executable(name: "simulate", targets: [prefixed("Simulator")]),
  ],
  targets: withIndirectDependencies(common + discovery + member + proxy + programs + testing),
  swiftLanguageModes: [.v6]
)

// MARK: The Swift client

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
        }))
  }
}

// MARK: How the targets are built

// SwiftPM builds one product or everything, and all unit tests are one product. ONLY_TARGETS names the targets to keep, separated by commas
// or spaces. Everything that they do not depend on is left out of the build.
if let roots = Context.environment["ONLY_TARGETS"]?.split(whereSeparator: ", ".contains), !roots.isEmpty {
  let kept = reachable(from: roots.map { prefixed(String($0)) }, in: package.targets)
  package.targets.removeAll { !kept.contains($0.name) }
  package.products.removeAll { ($0 as? Product.Executable)?.targets.allSatisfy(kept.contains) != true }
}

/// The names of these targets, and of all that they depend on.
func reachable(from roots: [String], in targets: [Target]) -> Set<String> {
  var found: Set<String> = []
  var pending = roots
  while let name = pending.popLast() {
    guard found.insert(name).inserted else { continue }
    guard let target = targets.first(where: { $0.name == name }) else {
      fatalError("no target is named \(name)")
    }
    for case .targetItem(let dependency, _) in target.dependencies { pending.append(dependency) }
  }
  return found
}

/// SwiftPM recompiles a module only after a change to a direct dependency, so it must be told about the indirect ones too.
func withIndirectDependencies(_ targets: [Target]) -> [Target] {
  let closures = targets.map { reachable(from: [$0.name], in: targets).subtracting([$0.name]) }
  for (target, names) in zip(targets, closures) {
    target.dependencies = names.sorted().map { .target(name: $0) }
  }
  return targets
}

/// SwiftPM requires target names to be unique among all packages of a build, so every target gets a prefix: the folder is `Wire`, and the
/// sources import `EtcdWire`. C modules follow the convention of `CEtcdShim`.
func prefixed(_ path: String) -> String {
  let name = String(path.split(separator: "/").last ?? "")
  if name.hasPrefix("etcd") { return name }
  // `EtcdClient` is the public library.
  if name.hasPrefix("Client") { return "EtcdInternal" + name }
  let isC = name.hasPrefix("C") && name.dropFirst().first?.isUppercase == true && name != "CLI"
  return isC ? "CEtcd" + name.dropFirst() : "Etcd" + name
}

func dependencies(_ names: [String]) -> [Target.Dependency] { names.map { .target(name: prefixed($0)) } }

func settings(isInlined: Bool = false, release: [String] = []) -> [SwiftSetting] {
  var flags = release
  // The sanitized builds set this, to keep their stack traces, and so does the arm64 build, whose compiler rejects duplicate symbols.
  if Context.environment["DEFAULT_INLINING"] == nil {
    flags.append(isInlined ? "-enable-cmo-everything" : "-cross-module-optimization")
  }
  return [
    .enableUpcomingFeature("ExistentialAny"), .enableUpcomingFeature("MemberImportVisibility"),
    .enableExperimentalFeature("Lifetimes"),
    .unsafeFlags(flags, .when(configuration: .release)),
  ]
}

func module(_ path: String, uses: String..., exclude: [String] = []) -> Target {
  func isAmong(_ folders: String...) -> Bool {
    path.split(separator: "/").contains { folders.contains(String($0)) }
  }
  // Ordinary cross-module optimization skips most `package` declarations. Nearly every function calls into these modules for a buffer
  // or a field of a message, so all of their code is made available for inlining and specialization.
  let isInlined = isAmong("Runtime", "Buffers", "Base", "Platform", "Wire", "Checksums")
  // They export their specializations of the standard library as strong symbols. The copies are equivalent, so the linker may pick any.
  let linking = LinkerSetting.unsafeFlags(
    ["-Xlinker", "--allow-multiple-definition"], .when(configuration: .release))
  // Reads and writes of keys do not pass these modules, so they are optimized for size.
  let isCold = isAmong(
    "Settings", "Config", "Diagnosis", "CertificateExpiry", "Console", "Fetch", "Discovery", "Bootstrap",
    "MemberPages",
    "Tools", "Join", "JoinSecret",
    "JoinHost", "Lifecycle", "StoreFiles", "Launch")
  // These modules compile while most others wait, so they use all cores. Each of the others is one unit for LLVM, which then compiles
  // shared specializations once instead of once a file.
  let isAwaited = isAmong("Base", "Wire") || path.hasSuffix("/Server")
  // A check of exclusive access costs some fifty instructions. Release builds omit them where each request would pass dozens.
  let checksExclusivity =
    isCold
    || isAmong(
      "Runtime", "Base", "Wire", "Compression", "Process", "Crypt", "Times", "Transfer", "Recovery",
      "Backup", "ProxyHistory")
  let flags =
    (isCold ? ["-Osize"] : []) + (isAwaited ? [] : ["-Xfrontend", "-enable-single-module-llvm-emission"])
    + (checksExclusivity ? [] : ["-enforce-exclusivity=unchecked"])
  // The unsafe core: buffers, the system boundary, the wrappers of C libraries, storage and the key index. Tests/Lint reads this list.
  let isUnsafeCore = isAmong(
    "Runtime", "Buffers", "Platform", "Event", "Lifecycle", "Process", "TLS", "Compression", "Fetch", "Crypt",
    "ConsoleFiles", "Storage", "MVCC")
  // These pass paths to the C library, which counts as unsafe. They parse nothing from clients or peers, and lint refuses pointers there.
  let callsLibc = isAmong("Config", "Backup", "Tools")
  // The Makefile makes its warnings errors.
  let safety: [SwiftSetting] = isUnsafeCore || callsLibc ? [] : [.strictMemorySafety()]
  return .target(
    name: prefixed(path), dependencies: dependencies(uses), path: "Sources/" + path, exclude: exclude,
    swiftSettings: settings(isInlined: isInlined, release: flags) + safety,
    linkerSettings: isInlined ? [linking] : [])
}

func program(_ path: String, uses: String...) -> Target {
  .executableTarget(
    name: prefixed(path), dependencies: dependencies(uses), path: "Sources/" + path, swiftSettings: settings())
}

func cModule(_ path: String, uses: String...) -> Target {
  .target(
    name: prefixed(path), dependencies: dependencies(uses), path: "Sources/" + path,
    cSettings: [.define("_GNU_SOURCE")])
}

/// `pkgConfig` is nil where the headers lie in the usual place: then a program is linked with the library only if one of its
/// modules uses it.
func system(_ path: String, pkgConfig: String? = nil, apt: String) -> Target {
  .systemLibrary(name: prefixed(path), path: "Sources/" + path, pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// Code that tests share.
func support(_ path: String, name: String? = nil, uses: String...) -> Target {
  .target(
    name: prefixed(name ?? path), dependencies: dependencies(uses), path: "Tests/" + path,
    swiftSettings: settings(release: ["-enforce-exclusivity=unchecked"]))
}

/// A test that is a program of its own.
///
/// - Parameter hasOneThread: turns off the checks for data races, which would reject its global variables.
func tester(_ path: String, name: String, uses: String..., exclude: [String] = [], hasOneThread: Bool = false)
  -> Target
{
  .executableTarget(
    name: prefixed(name), dependencies: dependencies(uses), path: "Tests/" + path, exclude: exclude,
    swiftSettings: settings(release: ["-enforce-exclusivity=unchecked"])
      + (hasOneThread ? [.swiftLanguageMode(.v5)] : []))
}

/// The unit tests of a folder of `Sources`, which have the same path below `Tests/Unit`.
func tests(_ path: String, uses: String..., exclude: [String] = []) -> Target {
  .testTarget(
    name: prefixed(path + "Tests"), dependencies: dependencies(uses), path: "Tests/Unit/" + path,
    exclude: exclude, swiftSettings: settings())
}
