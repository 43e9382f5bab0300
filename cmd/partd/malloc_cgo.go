package main

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
static void trim(void) { malloc_trim(0); }
// Else glibc raises this with the first memtable that is freed, and the heap of each thread
// keeps up to 8 MiB at its end, where malloc_trim does not reach.
__attribute__((constructor)) static void keep_little(void) { mallopt(M_TRIM_THRESHOLD, 256 << 10); }
#else
static void trim(void) {}
#endif
*/
import "C"

// trimMalloc returns to the system what Pebble has freed. With cgo it allocates by malloc,
// and glibc keeps free pages in the middle of its heaps until it is asked.
func trimMalloc() { C.trim() }
