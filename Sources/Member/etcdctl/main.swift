import Glibc
import Tools

exit(Etcdctl.run())
