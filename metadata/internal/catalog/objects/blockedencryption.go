package objects

// BlockedEncryption is the content of SettingBlockedEncryption.
type BlockedEncryption struct {
	CustomerKeys bool   // new data may not be encrypted with SSE-C
	Rule         []byte // what the client sent; only the API that wrote it reads it
}

// Document returns the stored form: one byte that is 1 for CustomerKeys, and the rule.
func (b BlockedEncryption) Document() []byte {
	document := append([]byte{0}, b.Rule...)
	if b.CustomerKeys {
		document[0] = 1
	}
	return document
}

// ReadBlockedEncryption decodes the result of Document. Without a document, nothing is blocked.
func ReadBlockedEncryption(document []byte) BlockedEncryption {
	if len(document) == 0 {
		return BlockedEncryption{}
	}
	return BlockedEncryption{CustomerKeys: document[0] == 1, Rule: document[1:]}
}
