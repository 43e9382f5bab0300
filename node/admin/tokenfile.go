package admin

// TokenFile is where a program of the node's own machine finds the token.
type TokenFile struct {
	File string `json:"file"`
}

// TokenFilePath is the route that returns a TokenFile. It needs no token.
const TokenFilePath = "/v1/token-file"
