package object

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

// declaredErrors returns the names of the exported errors that a file declares.
func declaredErrors(t *testing.T, file string) (names []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(v.Names[0].Name, "Err") {
			names = append(names, v.Names[0].Name)
		}
		return true
	})
	if len(names) == 0 {
		t.Fatalf("%s declares no errors", file)
	}
	return names
}

// Every error in errors.go must be listed in refusals, which makes each client API's tests require a response for
// it.
func TestEveryErrorIsInTheVocabulary(t *testing.T) {
	if declared := declaredErrors(t, "errors.go"); len(declared) != len(refusals) {
		t.Errorf("errors.go declares %d errors and refusals has %d", len(declared), len(refusals))
	}
	if missing := (Vocabulary{Operations: policy.Of(policy.GetObject)}).Missing(); len(missing) != 1+len(refusals)+len(passedOn) {
		t.Errorf("an empty vocabulary lacks only %v", missing)
	}
}

// Every error of the registry must be listed in passedOn, unless only operators and nodes can encounter it.
func TestErrorsOfTheRegistryArePassedOn(t *testing.T) {
	others := strings.Fields(`ErrPartChanged ErrGroupsExist ErrIncarnationStale
		ErrUserNotFound ErrUserExists ErrUserInUse ErrKeyNotFound ErrKeyExists ErrKeyChanged
		ErrAccessChanged ErrPolicyNotFound ErrPolicyExists ErrPolicyInUse ErrUserGroupNotFound ErrUserGroupExists ErrUserGroupInUse
		ErrProviderNotFound ErrProviderExists ErrProviderInUse ErrIssuerTaken ErrTooManyItems ErrRoleWithKeys ErrRestrictedFixed
		ErrDomainTaken ErrTooManyDomains ErrDriveStateChanged
		ErrSlotChanged ErrClassChanged ErrMembersChanged ErrMembersUnsafe ErrRemoved ErrInvalid
		ErrConsumerChanged ErrMigrating ErrNoMigration ErrMigrationChanged ErrStubGone ErrStubsLeft ErrNoSlot
		ErrNotReplica ErrOtherSource ErrReplicaDiverged ErrReplicated ErrHistoryDiverged
		ErrBeforeHorizon ErrFutureRestore ErrNoRestore ErrRestoreChanged ErrTargetNotFound ErrTargetExists ErrKMSKeyExists
		ErrPrecondition ErrTooManyUploads`) // only the QingStor API has domains, and the last two are in refusals
	source, err := os.ReadFile("vocabulary.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range declaredErrors(t, "../../metadata/internal/catalog/txn/errors.go") {
		if passed := strings.Contains(string(source), "metadata."+name+","); passed == slices.Contains(others, name) {
			t.Errorf("%s: passed on is %v; it is either that or one of the others", name, passed)
		}
	}
}
