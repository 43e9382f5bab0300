// Package health turns the status of a cluster into findings, their causes and advice, and describes its fault tolerance.
//
// findings.go has the one table of findings, from which the alerts and the manual's health codes are generated. Assess
// does no I/O: all that it knows is in the admin.Status. Only the functions of clean.go ask a node, through its client.
package health
