package manifest

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const mergeTag = "!!merge"

func mapping(pairs []*yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Content: pairs}
}

// memberIndex returns the position of a name in the content of a mapping, or -1.
func memberIndex(n *yaml.Node, name string) int {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return i
		}
	}
	return -1
}

// expandMerge replaces the merge key (<<) of a mapping by the members that it names. The mapping's
// own members win, and then those of earlier sources. The sources must already be resolved, which
// charged them to the budget.
func expandMerge(n *yaml.Node) error {
	at := memberIndex(n, "<<")
	if at < 0 || n.Content[at].Tag != mergeTag {
		return nil
	}
	line, sources := n.Content[at].Line, []*yaml.Node{n.Content[at+1]}
	if sources[0].Kind == yaml.SequenceNode {
		sources = sources[0].Content
	}
	own := mapping(slices.Concat(n.Content[:at], n.Content[at+2:]))
	if memberIndex(own, "<<") >= 0 {
		return fmt.Errorf("line %d: a mapping can have only one merge key; write <<: [*first, *second]", line)
	}
	var merged []*yaml.Node
	from := map[string]int{} // the source of each name; a name that one source repeats stays an error
	for i, source := range slices.Concat([]*yaml.Node{own}, sources) {
		if source.Kind != yaml.MappingNode {
			return fmt.Errorf("line %d: a merge key needs a mapping or a list of mappings, such as <<: *defaults", line)
		}
		for pair := range slices.Chunk(source.Content, 2) {
			if first, taken := from[pair[0].Value]; !taken || first == i {
				from[pair[0].Value], merged = i, append(merged, pair...)
			}
		}
	}
	n.Content = merged
	return nil
}

// withoutExtensions removes the top-level fields that start with x-. As in Compose, they only hold anchors.
func withoutExtensions(root *yaml.Node) *yaml.Node {
	if root.Kind != yaml.MappingNode {
		return root
	}
	var pairs []*yaml.Node
	for pair := range slices.Chunk(root.Content, 2) {
		if !strings.HasPrefix(pair[0].Value, "x-") {
			pairs = append(pairs, pair...)
		}
	}
	return mapping(pairs)
}
