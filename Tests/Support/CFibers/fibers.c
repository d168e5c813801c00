// The fortified longjmp refuses to jump to another stack.
#undef _FORTIFY_SOURCE

#include "fibers.h"

#include <setjmp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <ucontext.h>
#include <unistd.h>

enum { stack_bytes = 8 << 20, guard_bytes = 64 << 10 };

// Only the first switch to a fiber uses a ucontext, because swapcontext makes a system call and _longjmp does not.
struct fiber {
  ucontext_t start;
  jmp_buf suspended;
  bool has_started;
  void *stack;
  fiber *next_unused;
  void *accesses[2];
};

// Swift lists the open exclusive accesses of each thread. With these, each fiber has a list of its own, as each task does.
void swift_task_enterThreadLocalContext(void *state);
void swift_task_exitThreadLocalContext(void *state);

static jmp_buf outside;
static fiber *running;
static fiber *unused;

static fiber *allocate(void) {
  fiber *result = unused;
  if (result != NULL) {
    unused = result->next_unused;
    return result;
  }
  result = malloc(sizeof *result);
  if (result == NULL) abort();
  result->stack = mmap(NULL, stack_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (result->stack == MAP_FAILED || mprotect(result->stack, guard_bytes, PROT_NONE) != 0) abort();
  return result;
}

fiber *fiber_create(void (*entry)(void)) {
  fiber *result = allocate();
  result->has_started = false;
  result->accesses[0] = result->accesses[1] = NULL;
  getcontext(&result->start);
  result->start.uc_stack = (stack_t){.ss_sp = result->stack, .ss_size = stack_bytes};
  result->start.uc_link = NULL;
  makecontext(&result->start, entry, 0);
  return result;
}

void fiber_resume(fiber *target) {
  running = target;
  swift_task_enterThreadLocalContext(running->accesses);
  if (_setjmp(outside) != 0) {
    swift_task_exitThreadLocalContext(running->accesses);
    return;
  }
  if (running->has_started) _longjmp(running->suspended, 1);
  running->has_started = true;
  setcontext(&running->start);
}

void fiber_suspend(void) {
  if (_setjmp(running->suspended) == 0) _longjmp(outside, 1);
}

void fiber_destroy(fiber *target) {
  target->next_unused = unused;
  unused = target;
}

pid_t fork_process(void) {
  pid_t child = fork();
  if (child == 0) prctl(PR_SET_PDEATHSIG, SIGKILL);
  return child;
}
