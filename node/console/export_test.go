package console

// Operations lets the tests check that they cover every allowed operation.
var Operations = operations
