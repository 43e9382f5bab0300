package main

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
static void trim(void) { malloc_trim(0); }
#else
static void trim(void) {}
#endif
*/
import "C"

// trimMalloc returns to the system what Pebble has freed. With cgo it allocates by malloc,
// and glibc keeps free pages in the middle of its heaps until it is asked.
func trimMalloc() { C.trim() }
