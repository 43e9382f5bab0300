package notify

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const minioARN = "arn:minio:"

// parseARN returns the name of the target in an ARN, and for MinIO's form its type. Regions and
// accounts mean nothing here.
func parseARN(arn string) (name string, targetType metadata.TargetType, _ error) {
	f := strings.Split(arn, ":")
	switch {
	case len(f) < 6 || f[0] != "arn" || len(arn) > maxKeyBytes:
	case len(f) == 6 && f[1] == "minio" && f[2] == "sqs" && f[5] != "":
		name, targetType = f[4], metadata.TargetType(f[5])
	case !slices.Contains([]string{"aws", "aws-cn", "aws-us-gov"}, f[1]):
	case len(f) == 6 && slices.Contains([]string{"sqs", "sns", "lambda"}, f[2]):
		name = f[5]
	case len(f) == 7 && f[2] == "lambda" && f[5] == "function":
		name = f[6]
	}
	if name == "" {
		return "", "", object.Refuse(ErrInvalid, "Invalid ARN %.200q. Use arn:aws:sqs:::TARGET or arn:minio:sqs::TARGET:TYPE.", arn)
	}
	return name, targetType, nil
}

// Target returns the name of the target in the rule's ARN, or "" if it has no valid ARN.
func (r Rule) Target() string {
	name, _, _ := parseARN(r.Destination)
	return name
}
