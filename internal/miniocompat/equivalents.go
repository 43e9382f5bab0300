package miniocompat

import "strings"

// mcCommand returns the arguments that are not flags, each followed by a space.
func mcCommand(args []string) (command string) {
	for i, arg := range args {
		if !strings.HasPrefix(arg, "-") && (i == 0 || args[i-1] != "-C" && args[i-1] != "--config-dir") {
			command += arg + " "
		}
	}
	return command
}

// equivalents lists what replaces the commands of mc. The first match applies.
var equivalents = []struct{ commands, replacement string }{
	{"alias,config", `"mc ready local" or partctl, which need no alias,`},
	{"mb", `"partctl bucket create BUCKET" or MINIO_DEFAULT_BUCKETS`},
	{"rb", `"partctl bucket delete BUCKET"`},
	{"ls", `"partctl bucket list" or "aws s3 ls"`},
	{"cp,cat,get,put,pipe", `"aws s3 cp" or another S3 client`},
	{"anonymous,policy", `MINIO_DEFAULT_BUCKETS=BUCKET:download or "aws s3api put-bucket-policy"`},
	{"version,retention", `"partctl bucket set"`},
	{"quota,admin bucket quota", `"partctl quota"`},
	{"ping", `"mc ready local"`},
	{"admin accesskey,admin user svcacct", `"partctl key"`},
	{"admin user", `"partctl user" and "partctl key"`},
	{"admin group", `"partctl group"`},
	{"admin policy", `"partctl policy"`},
	{"admin info", `"partctl status"`},
	{"admin trace", `"partctl trace"`},
	{"admin config", `"partctl target" or PARTSTORE_* variables`},
	{"admin,idp,support", "partctl"},
}

func equivalent(command string) string {
	for _, e := range equivalents {
		for prefix := range strings.SplitSeq(e.commands, ",") {
			if strings.HasPrefix(command, prefix+" ") {
				return e.replacement
			}
		}
	}
	return "partctl, or an S3 client such as aws or MinIO's own mc,"
}
