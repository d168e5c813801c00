// swift-tools-version: 6.2
import PackageDescription

// The tests, the example and the benchmark of the client library. They are a package of their own, so that they use the library as an
// application does, and need none of the server's modules, which build only on Linux.

func library(_ name: String) -> Target.Dependency { .product(name: name, package: "etcd-swift") }

let settings: [SwiftSetting] = [.treatAllWarnings(as: .error)]

let package = Package(
  name: "client-library",
  platforms: [.macOS(.v15)],
  dependencies: [
    .package(name: "etcd-swift", path: "../.."),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/grpc/grpc-swift-protobuf.git", from: "2.4.0"),
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.0"),
    .package(url: "https://github.com/swiftlang/swift-subprocess.git", from: "1.0.0", traits: []),
  ],
  targets: [
    .testTarget(
      name: "ClientLibraryTests",
      dependencies: ["EtcdClient", "EtcdServiceLifecycle", "EtcdConfiguration", "EtcdTesting"].map(library) + [
        .product(name: "Subprocess", package: "swift-subprocess"),
        .product(name: "MetricsTestKit", package: "swift-metrics"),
      ],
      path: "Tests", swiftSettings: settings),
    .executableTarget(
      name: "example", dependencies: [library("EtcdClient")], path: "Example", swiftSettings: settings),
    .executableTarget(
      name: "worker", dependencies: [library("EtcdClient")], path: "Worker", swiftSettings: settings),
    .executableTarget(
      name: "traced",
      dependencies: [
        library("EtcdClient"), .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
      ], path: "Traced", swiftSettings: settings),
    .executableTarget(
      name: "benchmark",
      dependencies: [
        library("EtcdClient"),
        .product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport"),
        .product(name: "GRPCProtobuf", package: "grpc-swift-protobuf"),
      ], path: "Benchmark", swiftSettings: settings),
  ]
)
