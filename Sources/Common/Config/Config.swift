// Config: reads and checks the settings of `etcd`, of its proxies and of `etcdctl`'s commands.
//
// `configure` is the entry point. It takes the arguments, the environment variables and a function that reads files
// (`ConfigInput`), and returns a `ConfigOutcome`: settings to start with, or text to print. It prints nothing and never
// ends the process. All access to the system is in `ConfigInput+Process.swift` and `Argument.swift`. Only this module
// imports libyaml.
//
// To add a flag of a member: add a row to `Member/MemberFlagTable.swift` and a property to `Settings.swift`. The
// parser, the environment variable, the key in the configuration file, the help text, `docs/flags.md` and
// `configs/etcd.conf.yml` follow from the row; `Tests/Unit/Common/Config` writes the last two.
//
// `CommonFlags.swift` declares the flags that members and proxies share, and `Proxies/` the others of `etcd proxy`, with the translations
// of Go's commands. `Validation.swift` refuses settings that contradict each other.

// The properties of `Settings` have its types.
@_exported import EtcdSettings
