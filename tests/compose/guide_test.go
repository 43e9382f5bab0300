package compose

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// The commands run as written, except for the name of the bucket. The cluster is already up, so
// starting it must also be safe to repeat.
func TestTheComposeGuide(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	if _, err := exec.LookPath("aws"); err != nil {
		t.Skip("SKIPPED: the Compose guide needs the AWS CLI")
	}
	// The function compose of scripts/lib also finds docker-compose.
	local := strings.NewReplacer("docker compose ", "compose ", "s3://manuals", "s3://guide-"+strings.ToLower(rand.Text()))
	tools := t.TempDir()
	must(t, manual.PreferDebianAWSCLI(tools))
	const shell = `source scripts/lib; source "$0"; trap 'declare -px | grep "^declare -x AWS_" >"$0"' EXIT` + "\n"
	variables := filepath.Join(t.TempDir(), "variables")
	must(t, os.WriteFile(variables, nil, 0o600))
	for _, ref := range []string{"guides/compose.md#start-the-cluster", "guides/compose.md#upload-a-file"} {
		for _, c := range manual.Read(t, ref).Commands() {
			cmd := exec.Command("bash", "-ec", shell+local.Replace(c.Script), variables)
			cmd.Dir, cmd.Env = "../..", append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true", "PATH="+tools+":"+os.Getenv("PATH"))
			out, err := cmd.CombinedOutput()
			if err != nil || c.Output != "" && !c.Matches(string(out)) {
				t.Fatalf("%s%v\n%s", c.Script, err, out)
			}
			t.Logf("%s%s", c.Script, out)
		}
	}
}
