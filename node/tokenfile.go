package node

import "github.com/partstore/partstore/internal/tokenfile"

// TokenFile is a file whose token can change while a node runs. Create it with FollowTokenFile.
type TokenFile = tokenfile.File

// FollowTokenFile returns a value for Config.AdminTokenFile, given the token that was read from path. It returns nil
// unless path is a regular file.
func FollowTokenFile(path, token string) *TokenFile { return tokenfile.Follow(path, token) }
