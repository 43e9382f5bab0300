package minioiam

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// Loss is access that MinIO gives, and that an import cannot give.
type Loss struct {
	Text  string
	Cause string // tells apart losses that have the same Text
}

// losses returns the skipped items, and the statements that allow fewer S3 requests than in MinIO.
func (m *importer) losses() (all []Loss) {
	for _, s := range m.steps {
		if s.Result == admin.ImportSkipped {
			all = append(all, Loss{Text: NotImported(s.Kind, s.Name) + strings.Join(s.Notes, "; ")})
			continue
		}
		t, text := m.source(s)
		d, _ := decode(text) // only an item without a policy fails, because the others were skipped
		for i, written := range d.Statement {
			if reason := t.lost(written); reason != "" {
				all = append(all, Loss{
					Text:  fmt.Sprintf("%s %q allows less than in MinIO: statement %d %s", s.Kind, s.Name, i+1, reason),
					Cause: string(encode(written)),
				})
			}
		}
	}
	return all
}

// NotImported returns the start of the text about a skipped item. Release 0.5 stored it in its warnings.
func NotImported(kind, name string) string {
	return fmt.Sprintf("MinIO's %s %q is not imported: ", kind, name)
}

// IsNotImported reports whether a text starts with a result of NotImported.
func IsNotImported(text string) bool {
	return strings.HasPrefix(text, "MinIO's ") && strings.Contains(text, `" is not imported: `)
}

// source returns MinIO's policy document of an item, if it has one, and its translator.
func (m *importer) source(s step) (translator, []byte) {
	switch s.Kind {
	case kindPolicy:
		return m.translator, m.policies[s.Name]
	case kindKey:
		return m.translatorOf(m.accounts[s.Name]), m.accounts[s.Name].SessionPolicy
	}
	return translator{}, nil
}

// lost says how the translation of a statement refuses S3 requests that MinIO allows, or returns "".
func (t translator) lost(s statement) string {
	_, err := t.statement(s)
	inexact := err != nil && len(s.bucketActions())+len(s.actions(objectRules)) > 0
	foreign := slices.DeleteFunc(s.foreignActions(), func(action string) bool { return !strings.HasPrefix(action, "s3:") })
	switch {
	case s.needsLDAP():
	case inexact && s.allows():
		return fmt.Sprintf("is left out: %v", err)
	case inexact:
		return fmt.Sprintf("denies more: %v", err)
	case s.allows() && len(foreign) > 0:
		return fmt.Sprintf("has actions without a counterpart: %.300q", strings.Join(foreign, ", "))
	}
	return ""
}
