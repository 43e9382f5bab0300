package lint

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Debian 12's AWS CLI ignores AWS_ENDPOINT_URL and a profile's endpoint_url, and sends the request to AWS.
// A reader may paste a single line, so each command names its endpoint on its first line.
func TestEveryAWSCommandNamesItsEndpoint(t *testing.T) {
	testtier.Gate(t)
	for name, text := range textFiles(t, `\.md$`) {
		for _, command := range awsCommandsWithoutEndpoint(text) {
			t.Errorf(`%s has %q; write aws --endpoint-url "$AWS_ENDPOINT_URL" ...`, name, command)
		}
	}
}

func TestFindingAWSCommandsWithoutEndpoint(t *testing.T) {
	testtier.Gate(t)
	const endpoint = `--endpoint-url "$AWS_ENDPOINT_URL"`
	for command, want := range map[string]int{
		"aws " + endpoint + " s3 ls":                    0,
		"aws --profile p s3 ls " + endpoint:             0,
		"aws --endpoint-url=http://node1:9000 s3 ls":    0,
		"aws --endpoint-url REPLICA_URL s3 ls":          0,
		"aws " + endpoint + " s3 cp \\\n  file s3://b/": 0,
		"aws --version": 0,
		"aws --profile p configure set region us-east-1": 0,
		"aws s3 cp": 0,
		"aws s3api": 0,
		"curl --aws-sigv4 aws:amz:us-east-1:s3 URL":      0,
		"partctl target add --format aws --type webhook": 0,
		"aws s3 ls":                                       1,
		"aws s3api list-buckets":                          1,
		"aws kms list-keys":                               1,
		"$ aws s3 cp file s3://b/":                        1,
		"/usr/bin/aws s3 ls":                              1,
		"sudo aws s3 ls":                                  1,
		"aws --profile partstore s3 ls":                   1,
		"aws --profile configure s3 ls":                   1,
		"AWS_ENDPOINT_URL=http://node1:9000 aws s3 ls":    1,
		"echo hello | aws s3 cp - s3://b/k":               1,
		"names=$(aws s3 ls)":                              1,
		"aws s3 ls # add " + endpoint:                     1,
		"aws s3 ls; aws " + endpoint + " s3 ls":           1,
		"aws " + endpoint + " s3 ls && aws s3 ls":         1,
		"aws s3 cp s3://b/k - | aws s3 cp - s3://b/other": 2,
		"aws --endpoint-url $AWS_ENDPOINT_URL s3 ls":      1,
		"aws s3 cp \\\n  file s3://b/ " + endpoint:        1,
		"aws \\\n  s3 ls":                                 1,
	} {
		for _, page := range []string{"Run `" + command + "` first.\n", "1. Run:\n   ```sh\n   " + command + "\n   ```\n"} {
			if got := awsCommandsWithoutEndpoint(page); len(got) != want {
				t.Errorf("%s: found %q, want %d commands", page, got, want)
			}
		}
	}
	for page, want := range map[string]int{
		"The format is aws or minio (default `aws`).\n": 0,
		"Run `aws\n" + endpoint + " s3 ls`.\n":          0,
		"Run `aws s3 cp\nfile s3://b/`.\n":              1,
		"| list | `aws s3 ls` |\n":                      1,
		"Run:\n\n    aws s3 ls\n":                       1,
	} {
		if got := awsCommandsWithoutEndpoint(page); len(got) != want {
			t.Errorf("%s: found %q, want %d commands", page, got, want)
		}
	}
}

var (
	codeSpan    = regexp.MustCompile("`[^`]+`")
	s3InProse   = regexp.MustCompile(`\baws +(s3|--).*`)
	commandEnd  = regexp.MustCompile("[\n|;&()`]| #")
	awsCommand  = regexp.MustCompile(`(?:^|[\s"']|bin/)(aws\s+\S.*)`)
	awsAsValue  = regexp.MustCompile(`--format aws\b`)
	hasEndpoint = regexp.MustCompile(`\s--endpoint-url[ =]("\$[^"]+"|["']?https?://|[A-Z_]+\b)`)
	// Prose names commands such as "aws s3 cp", which fail without arguments. "aws s3 ls" needs none.
	sendsNothing = regexp.MustCompile(`^aws (--version|(--profile \S+ )?configure( (set|get|list|import)\b.*| --profile \S+)?|` +
		`(\S+ ){0,2}help|s3api|s3( (cp|mv|rm|mb|rb|sync|presign))?)$`)
)

// awsCommandsWithoutEndpoint returns the commands in a page that an old AWS CLI would send to AWS.
func awsCommandsWithoutEndpoint(page string) (found []string) {
	var code []string
	for _, s := range manual.Parse("", page) {
		for _, b := range s.Blocks {
			code = append(code, b.Text)
		}
		for _, span := range codeSpan.FindAllString(s.Prose, -1) {
			code = append(code, strings.ReplaceAll(strings.Join(strings.Fields(span), " "), ` \ `, " \\\n"))
		}
		code = append(code, s3InProse.FindAllString(codeSpan.ReplaceAllString(s.Prose, ""), -1)...)
	}
	for _, command := range commandEnd.Split(awsAsValue.ReplaceAllString(strings.Join(code, "\n"), ""), -1) {
		m := awsCommand.FindStringSubmatch(strings.TrimSpace(command))
		if m != nil && !hasEndpoint.MatchString(m[1]) && !sendsNothing.MatchString(m[1]) {
			found = append(found, m[1])
		}
	}
	return found
}
