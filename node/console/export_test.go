package console

// Operations lets the tests check that they cover every allowed operation.
var Operations = operations

// Patterns returns the routes of the console's API.
func Patterns() []string { return NewHandler(Config{}).(*handler).patterns }
