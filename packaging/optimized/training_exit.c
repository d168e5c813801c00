// Linked only into the instrumented program. A server that is stopped by a signal runs no exit handlers, so it would write no profile.

int __llvm_profile_write_file(void);
_Noreturn void __real_cshim_stop_exit(int number);

_Noreturn void __wrap_cshim_stop_exit(int number) {
  __llvm_profile_write_file();
  __real_cshim_stop_exit(number);
}
