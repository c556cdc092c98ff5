package yamlfile

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"andon/correction"
	"andon/internal/lib/words"
)

// maxValues bounds the values of all files, with each alias counted as what it
// stands for.
const maxValues = 200_000

// decoder fills a struct from the syntax tree of one file, so that each value keeps its
// place. It goes on after a fault.
type decoder struct {
	*Reader
	file    string
	anchors map[string]ast.Node
	inside  []string // aliases that are being followed
}

// collect finds the anchors of a file.
func (d *decoder) collect(n ast.Node) {
	d.anchors = map[string]ast.Node{}
	ast.Walk(visitor(func(n ast.Node) {
		a, ok := n.(*ast.AnchorNode)
		if !ok {
			return
		}
		name := a.Name.GetToken().Value
		if _, twice := d.anchors[name]; twice {
			d.wrong(a.GetToken(), "", "the anchor &"+name+" is defined twice; rename one of them")
		}
		d.anchors[name] = a.Value
	}), n)
}

type visitor func(ast.Node)

func (v visitor) Visit(n ast.Node) ast.Visitor { v(n); return v }

// lose reports a fault after which further checks would mislead.
func (d *decoder) lose(f Fault) {
	d.Lost = true
	d.Add(f)
}

func (d *decoder) wrong(t *token.Token, path, detail string, allowed ...string) {
	d.lose(Fault{Position: d.at(t), Path: path, Detail: detail, Allowed: allowed})
}

// resolve follows anchors and aliases. done must be called after the value was
// read; nil says that it cannot be read.
func (d *decoder) resolve(n ast.Node, path string) (value ast.Node, done func()) {
	depth := len(d.inside)
	for {
		switch a := n.(type) {
		case *ast.AnchorNode:
			d.inside = append(d.inside, a.Name.GetToken().Value)
			n = a.Value
		case *ast.AliasNode:
			name := a.Value.GetToken().Value
			to, known := d.anchors[name]
			switch {
			case !known || first(to).Position.Offset > a.GetToken().Position.Offset:
				d.wrong(a.GetToken(), path, "the alias *"+name+" is undefined; define the anchor &"+name+" earlier in the same file")
				return nil, nil
			case slices.Contains(d.inside, name):
				d.wrong(a.GetToken(), path, "the alias *"+name+" refers to itself")
				return nil, nil
			}
			d.inside = append(d.inside, name)
			n = to
		default:
			return n, func() { d.inside = d.inside[:depth] }
		}
	}
}

// pairs are the members of a map, without what is not taken: a name twice, a
// name that is not a text.
func (d *decoder) pairs(n ast.Node, path string, allowsNumbers bool) (pairs []*ast.MappingValueNode, ok bool) {
	var all []*ast.MappingValueNode
	switch n := n.(type) {
	case *ast.MappingNode:
		all = n.Values
	case *ast.MappingValueNode:
		all = []*ast.MappingValueNode{n}
	default:
		return nil, false
	}
	seen := map[string]*token.Token{}
	for _, kv := range all {
		t := kv.Key.GetToken()
		if _, merge := kv.Key.(*ast.MergeKeyNode); merge {
			d.wrong(t, path, "YAML merge keys (<<) are not supported; write out the fields")
			continue
		}
		_, isNumber := kv.Key.(*ast.IntegerNode)
		if !d.isName(kv.Key) && !(isNumber && allowsNumbers) {
			d.wrong(t, path, "a field name must be plain text, but "+words.QuoteInput(t.Value)+" is not")
			continue
		}
		key := keyOf(kv)
		if seen[key] != nil {
			d.wrong(t, Join(path, key), fmt.Sprintf("this field occurs twice; it is already set on line %d", seen[key].Position.Line))
			continue
		}
		seen[key] = t
		pairs = append(pairs, kv)
	}
	return pairs, true
}

// isName reports whether a key can be the name of a value.
func (d *decoder) isName(key ast.MapKeyNode) bool {
	switch key.(type) {
	case *ast.StringNode:
		return true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		return d.Single != nil
	}
	return false
}

func keyOf(kv *ast.MappingValueNode) string {
	if text, ok := kv.Key.(*ast.StringNode); ok {
		return text.Value
	}
	return kv.Key.GetToken().Value
}

// fields reads a map into a struct.
func (d *decoder) fields(n ast.Node, v reflect.Value, path string, depth int) {
	pairs, ok := d.pairs(n, path, false)
	if !ok {
		d.wrong(first(n), path, "expected a map of fields, but found "+what(n), FieldNames(v.Type(), d.Tag)...)
		return
	}
	fields := ListFields(v, d.Tag)
	for _, kv := range pairs {
		key, at := keyOf(kv), Join(path, keyOf(kv))
		f, ok := findField(fields, key)
		if !ok {
			d.Lost = true
			f := Fault{Position: d.at(kv.Key.GetToken()), Path: at, Detail: "unknown field " + words.QuoteInput(key), Allowed: FieldNames(v.Type(), d.Tag), Unknown: true}
			if len(d.Faults) < MaxFaults {
				f.Near = correction.Nearest(key, f.Allowed)
			}
			d.Add(f)
			continue
		}
		if old, twice := d.Places[at]; twice && f.Kind() != reflect.Slice { // at the top, in another file
			d.wrong(kv.Key.GetToken(), at, "this field is already set in another file, at "+old.String()+"; remove one of the two")
			continue
		}
		d.value(kv.Value, f, at, d.at(kv.Key.GetToken()), depth+1)
	}
	if d.Done != nil {
		d.Done(path, v.Addr().Interface())
	}
}

var typeText = reflect.TypeFor[encoding.TextUnmarshaler]()

// value reads one value. key is where its name stands, if it has one.
func (d *decoder) value(n ast.Node, v reflect.Value, path string, key Position, depth int) {
	if d.values++; d.values > maxValues {
		if d.values == maxValues+1 { // reported once
			d.wrong(first(n), path, fmt.Sprintf("the YAML has more than %d values after its aliases are expanded", maxValues))
		}
		return
	}
	n, done := d.resolve(n, path)
	if n == nil {
		return // it was said
	}
	defer done()
	if depth > maxDepth {
		d.wrong(first(n), path, fmt.Sprintf("lists and maps are nested more than %d levels deep", maxDepth))
		return
	}
	at := d.at(first(n))
	if key.Line == 0 {
		key = at
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	_, null := n.(*ast.NullNode)
	text := v.Addr().Type().Implements(typeText)
	single := text || v.Kind() != reflect.Struct && v.Kind() != reflect.Slice && v.Kind() != reflect.Map
	switch _, before := d.Places[path]; {
	case single:
		block, ok := n.(*ast.LiteralNode)
		d.Places[path] = Place{at, at, ok && strings.HasPrefix(block.Start.Value, "|")}
	case !before: // or it is a list that another file has begun
		d.Places[path] = Place{key, at, false}
	}
	switch {
	case single:
		if why := d.single(n, v, path); why != "" {
			d.Lost = d.Lost || strings.HasSuffix(path, ".name") // to which others refer
			d.Add(Fault{Position: at, Path: path, Detail: why})
		}
	case null && d.Single != nil: // left empty
	case v.Kind() == reflect.Struct:
		d.fields(n, v, path, depth)
	case v.Kind() == reflect.Slice:
		d.list(n, v, path, depth)
	default:
		d.entries(n, v, path, depth)
	}
}

// list appends to what is there: at the top, lists of several files become one.
func (d *decoder) list(n ast.Node, v reflect.Value, path string, depth int) {
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		why := "expected a list, but found " + what(n) + "; begin each item with \"- \""
		if _, null := n.(*ast.NullNode); null {
			why = "this list has no value; remove the field, or write [] for an empty list"
		}
		d.wrong(first(n), path, why)
		return
	}
	if v.IsNil() {
		v.Set(reflect.MakeSlice(v.Type(), 0, len(seq.Values)))
	}
	for _, item := range seq.Values {
		i := v.Len()
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		d.value(item, v.Index(i), fmt.Sprintf("%s[%d]", path, i), Position{}, depth+1)
	}
}

// entries reads a map of free names, or of whole numbers.
func (d *decoder) entries(n ast.Node, v reflect.Value, path string, depth int) {
	isNumbered := v.Type().Key().Kind() == reflect.Int
	pairs, ok := d.pairs(n, path, isNumbered)
	if !ok {
		d.wrong(first(n), path, "expected a map of names and values, but found "+what(n))
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for _, kv := range pairs {
		key := reflect.ValueOf(keyOf(kv))
		if isNumbered {
			number, err := strconv.Atoi(keyOf(kv))
			if err != nil || strconv.Itoa(number) != keyOf(kv) {
				d.wrong(kv.Key.GetToken(), path, "expected a plain whole number before the colon, but found "+words.QuoteInput(keyOf(kv)))
				continue
			}
			key = reflect.ValueOf(number)
		}
		x := reflect.New(v.Type().Elem()).Elem()
		d.value(kv.Value, x, Join(path, keyOf(kv)), d.at(kv.Key.GetToken()), depth+1)
		v.SetMapIndex(key, x)
	}
}

// single reads a single value, and says why it cannot.
func (d *decoder) single(n ast.Node, v reflect.Value, path string) (why string) {
	text, ok := written(n)
	_, null := n.(*ast.NullNode)
	_, isText := n.(*ast.StringNode)
	_, isLiteral := n.(*ast.LiteralNode)
	switch {
	case !ok:
		return "expected a single value, but found " + what(n)
	case d.Single != nil:
		if err := d.Single(path, text, v); err != nil {
			return err.Error()
		}
		return ""
	case null:
		return "this field is empty; remove it, or give it a value"
	case !isText && !isLiteral && (v.Kind() == reflect.String || v.Kind() != reflect.Float64 && v.Addr().Type().Implements(typeText)):
		return "expected text, but found " + what(n) + "; write " + strconv.Quote(text) + " in quotes"
	}
	if u, ok := v.Addr().Interface().(encoding.TextUnmarshaler); ok {
		if err := u.UnmarshalText([]byte(text)); err != nil {
			return err.Error()
		}
		return ""
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
		return ""
	case reflect.Bool:
		if _, ok := n.(*ast.BoolNode); ok {
			v.SetBool(text == "true" || text == "True" || text == "TRUE")
			return ""
		}
		return "expected true or false, but found " + what(n)
	case reflect.Int, reflect.Int64:
		i, err := strconv.ParseInt(text, 10, v.Type().Bits())
		if err != nil || isText || text != strconv.FormatInt(i, 10) {
			return "expected a plain whole number, but found " + what(n)
		}
		v.SetInt(i)
		return ""
	case reflect.Float64:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || isText || math.IsInf(f, 0) || math.IsNaN(f) || strings.ContainsAny(text, "xX_") {
			return "expected a plain number, but found " + what(n)
		}
		v.SetFloat(f)
		return ""
	}
	panic("yamlfile: no reader for " + v.Type().String()) // a type that no test has read
}

// written is the text of a single value; false if n is none.
func written(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value, true
	case *ast.LiteralNode:
		return n.Value.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return n.GetToken().Value, true
	case *ast.NullNode:
		return "", true
	}
	return "", false
}

// what names a kind of YAML for a message.
func what(n ast.Node) string {
	switch n := n.(type) {
	case *ast.StringNode:
		return "the text " + words.QuoteInput(n.Value)
	case *ast.LiteralNode:
		return "a block of text"
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return "the number " + words.QuoteInput(n.GetToken().Value)
	case *ast.BoolNode:
		return n.GetToken().Value
	case *ast.NullNode:
		return "nothing"
	case *ast.SequenceNode:
		return "a list"
	case *ast.MappingNode, *ast.MappingValueNode:
		return "fields"
	}
	return "another kind of value"
}

// findField returns the value of the field with that name.
func findField(fields []Field, name string) (reflect.Value, bool) {
	for _, field := range fields {
		if field.Name == name {
			return field.Value, true
		}
	}
	return reflect.Value{}, false
}
