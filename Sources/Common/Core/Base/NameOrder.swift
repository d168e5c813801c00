/// Orders names so that `etcd-9` precedes `etcd-10`. A StatefulSet shrinks from its highest ordinal, and so must the cluster.
package func precedes(_ name: String, _ other: String) -> Bool {
  (name.utf8.count, name) < (other.utf8.count, other)
}
