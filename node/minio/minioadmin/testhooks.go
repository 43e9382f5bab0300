package minioadmin

// Only package apitest uses these. If its tests were beside this package, the go command would compile the node a second time.

// Route is what tests need to know to call a route.
type Route struct{ EncryptedRequest, EncryptedResponse bool }

// Routes returns the routes by method and path.
func Routes() map[string]Route {
	all := map[string]Route{}
	for name, r := range routes() {
		all[name] = Route{r.encrypted&requestBody != 0, r.encrypted&responseBody != 0}
	}
	return all
}
