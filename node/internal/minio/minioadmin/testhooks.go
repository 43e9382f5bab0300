package minioadmin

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
