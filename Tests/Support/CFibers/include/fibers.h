// Fibers: functions with stacks of their own, which take turns on one thread. Swift cannot call setjmp or fork, so this is C.
#pragma once

#include <sys/types.h>

typedef struct fiber fiber;

// The fiber begins to run `entry` at the first `fiber_resume`. `entry` must never return.
fiber *_Nonnull fiber_create(void (*_Nonnull entry)(void));
// Runs the fiber until it calls `fiber_suspend`. Only code outside all fibers may call this.
void fiber_resume(fiber *_Nonnull target);
void fiber_suspend(void);
// Releases the stack of a fiber that is not running. Whatever its frames own is leaked.
void fiber_destroy(fiber *_Nonnull target);

pid_t fork_process(void);
