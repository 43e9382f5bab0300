package mc

import (
	"fmt"
	"strings"
)

// equivalents lists what replaces the other commands of MinIO's mc. The first match applies.
var equivalents = []struct{ commands, replacement string }{
	{"alias,config", `"mc alias set", "mc alias list" or "mc alias remove"`},
	{"cat,head,get,put,pipe,od", `"mc cp" or "aws --endpoint-url URL s3 cp"`},
	{"mv", `"mc cp" and "mc rm", or "aws --endpoint-url URL s3 mv"`},
	{"find,tree", `"mc ls --recursive" or "aws --endpoint-url URL s3 ls"`},
	{"du", `"partctl bucket show" or "aws --endpoint-url URL s3 ls --recursive --summarize"`},
	{"diff", `"aws --endpoint-url URL s3 sync --dryrun"`},
	{"share", `"aws --endpoint-url URL s3 presign"`},
	{"anonymous,policy", `"mc anonymous set", "get", "list", "set-json" or "get-json", or "partctl bucket public"`},
	{"version", `"mc version enable", "suspend" or "info", or "partctl bucket set"`},
	{"retention", `"partctl bucket set --default-retention" or "aws --endpoint-url URL s3api put-object-retention"`},
	{"legalhold", `"aws --endpoint-url URL s3api put-object-legal-hold"`},
	{"ilm tier,ilm restore,admin tier", `"partctl bucket replication", because there are no storage tiers,`},
	{"ilm ls,ilm list,ilm export,ilm rule ls,ilm rule list,ilm rule export",
		`"aws --endpoint-url URL s3api get-bucket-lifecycle-configuration"`},
	{"ilm", `"mc ilm rule add", a provisioning file or "aws --endpoint-url URL s3api put-bucket-lifecycle-configuration"`},
	{"event,events,watch", `"mc event add" or "partctl bucket notification"`},
	{"cors", `a provisioning file or "aws --endpoint-url URL s3api put-bucket-cors"`},
	{"encrypt", `a provisioning file or "aws --endpoint-url URL s3api put-bucket-encryption"`},
	{"tag", `"aws --endpoint-url URL s3api put-bucket-tagging" or "put-object-tagging"`},
	{"replicate", `"partctl bucket replication"`},
	{"undo", `"partctl bucket restore"`},
	{"quota,admin bucket quota", `"partctl quota"`},
	{"ping", `"mc ready ALIAS"`},
	{"admin accesskey,admin user svcacct", `"mc admin user svcacct add", "list", "info", "edit" or "remove", or "partctl key"`},
	{"admin user", `a provisioning file, or "partctl user" and "partctl key"`},
	{"admin group", `a provisioning file or "partctl group"`},
	{"admin policy", `a provisioning file or "partctl policy"`},
	{"admin info", `"partctl status", or "mc ready ALIAS" to wait for the server,`},
	{"admin trace", `"partctl trace"`},
	{"admin config", `"partctl target" or PARTSTORE_* variables`},
	{"admin,idp,support", "partctl"},
}

// unsupported returns the error for words that name no command. It repeats only the words of a known
// command, or the first, because an operand may be a secret.
func unsupported(words []string) error {
	if len(words) == 0 {
		return fmt.Errorf("mc needs a command:\n%s", strings.TrimRight(usage(), "\n"))
	}
	name, replacement := equivalent(words)
	if isGroup(strings.Fields(name)) {
		name = "this form of mc " + name
	} else {
		name = "mc " + name
	}
	return fmt.Errorf("%s is not supported. Use %s instead; see docs/reference/mc.md", name, replacement)
}

func equivalent(words []string) (name, replacement string) {
	for _, e := range equivalents {
		for name := range strings.SplitSeq(e.commands, ",") {
			if strings.HasPrefix(strings.Join(words, " ")+" ", name+" ") {
				return name, e.replacement
			}
		}
	}
	return words[0], "partctl, or an S3 client such as aws,"
}
