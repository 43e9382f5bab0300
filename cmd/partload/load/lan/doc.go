// Package lan gives each process of a test cluster its own network namespace, and connects the
// namespaces with a bridge. A test can make the kernel drop and count packets, in each direction
// separately.
//
// The namespaces and the bridge belong to the test program and have no names outside it. They
// disappear when the program exits for any reason, and the processes in them are killed.
//
// It needs Linux, ip, iptables, and either root or unprivileged user namespaces.
package lan
