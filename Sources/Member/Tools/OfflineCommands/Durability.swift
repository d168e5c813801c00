import EtcdCLI
import EtcdDisk
import EtcdPlatform

/// Fsyncs a file, or a directory with the files in it, and then its parent directory. Every tool calls this before it reports that it has
/// written something, because the operator may then destroy the only other copy.
package func makeDurable(_ path: String) throws(Failure) {
  let disk = localDisk.value
  try Failure.describing {
    let names: [String] = try disk.status(of: path)?.isDirectory == true ? disk.names(in: path) : []
    let files: [String] = try names.map { "\(path)/\($0)" }.filter {
      try disk.status(of: $0)?.isDirectory == false
    }
    for item in files + [path, parentPath(of: path)] {
      do throws(DiskError) {
        let file: any DiskFile = try disk.open(item, .read)
        defer { file.close() }
        try file.sync()
      } catch {
        guard error.preventsSync else { throw error }
        Output.errorLine("Warning: \(path) may not survive a power failure until you run `sync`: \(error)")
      }
    }
  }
}
