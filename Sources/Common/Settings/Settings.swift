// Settings: the values that a command line produces, for the modules that act on them.
//
// It has no flags and reads nothing. `Config` declares the flags, and fills these types.
