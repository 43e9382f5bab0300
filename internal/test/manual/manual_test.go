package manual

import (
	"slices"
	"strings"
	"testing"
)

const page = `# Drives
## Add a ~drive~!
1. Mount it.
   ~~~sh
   # not a heading
   mount /mnt/drive2
   ~~~
2. Check.
   ~~~console
   $ partctl drive \
       list
   DRIVE  STATE
   ...    up
   $ cat <<'EOF'
   $ text
   EOF
   done
   ~~~
   ~~~yaml
   not: run
   ~~~
## Add a drive
`

func TestParse(t *testing.T) {
	sections := Parse("p.md", strings.ReplaceAll(page, "~", "`"))
	var refs []string
	for _, s := range sections {
		refs = append(refs, s.Ref)
	}
	if want := []string{"p.md", "p.md#drives", "p.md#add-a-drive", "p.md#add-a-drive-1"}; !slices.Equal(refs, want) {
		t.Fatalf("sections %q, want %q", refs, want)
	}
	want := []Command{
		{1, "# not a heading\nmount /mnt/drive2\n", ""},
		{2, "partctl drive \\\n    list\n", "DRIVE  STATE\n...    up\n"},
		{2, "cat <<'EOF'\n$ text\nEOF\n", "done\n"},
	}
	if got := sections[2].Commands(); !slices.Equal(got, want) {
		t.Errorf("commands %#v, want %#v", got, want)
	}
}

func TestMatches(t *testing.T) {
	c := Command{Output: "DRIVE  STATE\n...    up (1)\n"}
	for output, want := range map[string]bool{
		"DRIVE STATE\nab12 up (1)":        true,
		"DRIVE STATE\nab12 down (1)":      false,
		"DRIVE STATE\nab12 up (1)\nmore":  false,
		"error\nDRIVE STATE\nab12 up (1)": false,
	} {
		if c.Matches(output) != want {
			t.Errorf("Matches(%q) = %t", output, !want)
		}
	}
}
