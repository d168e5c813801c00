import Glibc
import Tools

exit(Etcdutl.run())
