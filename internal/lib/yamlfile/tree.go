package yamlfile

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml/ast"

	"andon/internal/lib/slicesx"
)

// Node is a value in another program's file, for which Andon has no struct. Its methods accept a nil Node, which
// stands for a value that is absent.
type Node struct {
	Position
	Path   string  // such as "model_list[1].model_name"
	Key    string  // its name, if it is a field of a map
	Scalar string  // a single value, as it was written
	Items  []*Node // of a list
	Fields []*Node // of a map
}

// Get returns the value that the keys lead to, or nil.
func (n *Node) Get(keys ...string) *Node {
	if n == nil || len(keys) == 0 {
		return n
	}
	return slicesx.Find(n.Fields, func(f *Node) bool { return f.Key == keys[0] }).Get(keys[1:]...)
}

// Children returns the items of a list or the fields of a map.
func (n *Node) Children() []*Node {
	if n == nil {
		return nil
	}
	return slices.Concat(n.Items, n.Fields)
}

// ReadTree reads a file as most YAML libraries do: merge keys (<<) apply, and the last of two equal keys counts.
// It has the bounds of a Reader, and returns the first fault. The tree of an empty file is nil.
func ReadTree(name string, data []byte, maxWords int) (*Node, error) {
	var root *Node
	r := &Reader{MaxWords: maxWords}
	r.readFile(name, data, func(d *decoder, body ast.Node) { root = d.readNode(body, "", 0) })
	if len(r.Faults) > 0 {
		return nil, &r.Faults[0]
	}
	return root, nil
}

func (d *decoder) readNode(n ast.Node, path string, depth int) *Node {
	node := &Node{Position: d.at(first(n)), Path: path}
	if d.values++; d.values > maxValues || depth > maxDepth {
		d.wrong(first(n), "", fmt.Sprintf("the YAML has more than %d values or %d levels of nesting after its aliases are expanded", maxValues, maxDepth))
		return node
	}
	n, done := d.resolve(n, path)
	if n == nil {
		return node
	}
	defer done()
	switch n := n.(type) {
	case *ast.SequenceNode:
		for i, item := range n.Values {
			node.Items = append(node.Items, d.readNode(item, fmt.Sprintf("%s[%d]", path, i), depth+1))
		}
	case *ast.MappingNode:
		d.readFields(node, n.Values, depth+1)
	default:
		node.Scalar, _ = written(n)
	}
	return node
}

func (d *decoder) readFields(node *Node, pairs []*ast.MappingValueNode, depth int) {
	var merged []*Node
	for _, pair := range pairs {
		if pair.Key.IsMergeKey() {
			source := d.readNode(pair.Value, node.Path, depth)
			merged = append(merged, source.Fields...)
			for _, item := range source.Items {
				merged = append(merged, item.Fields...)
			}
			continue
		}
		field := d.readNode(pair.Value, Join(node.Path, keyOf(pair)), depth)
		field.Key, field.Position = keyOf(pair), d.at(pair.Key.GetToken())
		node.Fields = append(slices.DeleteFunc(node.Fields, func(f *Node) bool { return f.Key == field.Key }), field)
	}
	for _, field := range merged { // The map's own fields win, and then those of the first merged map.
		if len(node.Fields) > maxKeys {
			d.lose(Fault{Position: node.Position, Detail: fmt.Sprintf("a map has more than %d keys, which is the limit", maxKeys)})
			return
		}
		if node.Get(field.Key) == nil {
			field.Path = Join(node.Path, field.Key)
			node.Fields = append(node.Fields, field)
		}
	}
}
