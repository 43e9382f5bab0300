package lint

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// userScripts matches the scripts that users run, and those that these source or call. They must work on
// macOS, which has Bash 3.2 and BSD tools. Only Linux reaches lib-minio-image.
const userScripts = `^scripts/(build|demo|down|go|image|image-files|lib|make-env|notices|smoke|test|up)$`

// notOnMacOS has patterns for what Bash 3.2 and the BSD tools lack, each with an example.
var notOnMacOS = map[string]string{
	`\b(inherit_errexit|globstar|lastpipe|mapfile|readarray|coproc)\b`: "shopt -s inherit_errexit",
	`\b(EPOCHSECONDS|EPOCHREALTIME|BASHPID|SRANDOM)\b`:                 "echo $EPOCHSECONDS",
	`\b(declare|local|typeset) -\w*[Aglnu]`:                            "declare -A users",
	`\$\{\w+(\[.*\])?(,|\^|@[A-Za-z])`:                                 "echo ${root,,}",
	`\$\{\w+\[(-\d|[@*]\]\})`:                                          `run "${empty[@]}"`, // an error under set -u
	`\|&|&>>|;;?&|\[\[ -v |\bwait -n|\{\w+\}[<>]`:                      "make |& tee",
	`(?m)^\s*\(.*\)$`:                                                  "(cd bin && make)", // set -e ignores its failure
	`\bsource .*lib-(package|sections)`:                                "source scripts/lib-package",

	`(?m)(^|[\s(|])(base32|realpath|timeout|sha256sum|md5sum|nproc|shuf|tac|flock|stat|tar)\s`:                                                           "timeout 5 make",
	`\b(base64 -w|sort -\w*V|sed -\w*[irz]|date -\w*d|readlink -|grep -\w*P|xargs -\w*[rd]|(mv|cp|ln) -\w*[Tt]|install -\w*D|mktemp -\w*p|head -[nc] -)`: "base64 -w 0",
	`\b(base64|cat|chmod|cp|cut|date|grep|head|ln|mkdir|mktemp|mv|od|sed|sort|tail|tr|xargs) --\w`:                                                       "cp --parents a b",
}

func TestUserScriptsWorkOnMacOS(t *testing.T) {
	testtier.Gate(t)
	scripts := textFiles(t, userScripts)
	for name, text := range scripts {
		scripts[name] = regexp.MustCompile(`(?m)(^|\s)#.*$`).ReplaceAllString(text, "")
	}
	for pattern, example := range notOnMacOS {
		if !regexp.MustCompile(pattern).MatchString(example) {
			t.Errorf("%s does not match %q", pattern, example)
		}
		forbid(t, scripts, pattern, "that does not work with Bash 3.2 or the BSD tools of macOS")
	}
}

// imageScript runs scripts/image on a host without Go. Its docker prints the arguments of each build, and
// fails for one target.
func imageScript(t *testing.T, failing string, args ...string) (string, error) {
	t.Helper()
	const host = `
		for tool in bash basename dirname sed; do ln -s "$(command -v $tool)" "$1"; done
		docker() { echo "$*"; [[ $* != *"--target $failing "* ]]; }
		export -f docker
		failing=$2 PATH=$1 GO_IMAGE=local-go "$0/scripts/image" "${@:3}"`
	out, err := exec.CommandContext(t.Context(), "bash", append([]string{"-ec", host, root, t.TempDir(), failing}, args...)...).CombinedOutput()
	return string(out), err
}

func TestTheImageScriptNeedsOnlyDocker(t *testing.T) {
	testtier.Gate(t)
	out, err := imageScript(t, "none")
	for _, want := range []string{"GO_IMAGE --target standard --tag partstore:local --tag partstore ", "GO_IMAGE --target minio --tag partstore:minio "} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("want a build with %q: %v\n%s", want, err, out)
		}
	}
}

func TestTheImageScriptFailsIfAnImageIsNotBuilt(t *testing.T) {
	testtier.Gate(t)
	for _, target := range []string{"standard", "minio"} {
		for _, args := range [][]string{nil, {target}} {
			if out, err := imageScript(t, target, args...); err == nil || !strings.Contains(out, "could not build the "+target+" image") {
				t.Errorf("scripts/image %q without the %s image: %v\n%s", args, target, err, out)
			}
		}
	}
}
