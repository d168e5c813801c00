import EtcdBase
import Glibc

/// The names in a directory, `.` and `..` among them. Empty if it cannot be read.
package func fileNames(inDirectory path: String) -> [String] {
  guard let directory = opendir(path) else { return [] }
  defer { closedir(directory) }
  var names: [String] = []
  while let entry = readdir(directory) {
    names.append(withUnsafeBytes(of: &entry.pointee.d_name) { String(utf8: $0.prefix { $0 != 0 }) })
  }
  return names
}

package func fileExists(_ path: String) -> Bool { access(path, F_OK) == 0 }
