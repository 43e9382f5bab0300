package objects

// BlockedEncryption lists the types of encryption that a bucket refuses for new data. It is stored as the bucket
// setting SettingBlockedEncryption.
type BlockedEncryption struct {
	CustomerKeys bool   // new data may not be encrypted with SSE-C
	Rule         []byte // the rule as the client sent it; opaque to the registry
}

// Document returns the stored form: one byte, which is 1 if CustomerKeys is set and 0 otherwise, followed by Rule.
func (b BlockedEncryption) Document() []byte {
	document := append([]byte{0}, b.Rule...)
	if b.CustomerKeys {
		document[0] = 1
	}
	return document
}

// ReadBlockedEncryption decodes the result of Document. An empty document blocks nothing.
func ReadBlockedEncryption(document []byte) BlockedEncryption {
	if len(document) == 0 {
		return BlockedEncryption{}
	}
	return BlockedEncryption{CustomerKeys: document[0] == 1, Rule: document[1:]}
}
