package yamlfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

// Bounds of one file. They keep the parser's time and stack small whatever is
// written: what is beyond them is refused before it is parsed.
const (
	maxDepth   = 32   // of values within values
	maxKeys    = 1000 // of one map
	maxAnchors = 100  // of a file
	maxAliases = 1000 // of a file
)

// text decodes the file, and says whether it is text.
func (d *decoder) text(data []byte) ([]byte, bool) {
	text, err := textfile.Decode(data)
	if bad, ok := errors.AsType[*textfile.Error](err); ok {
		d.lose(Fault{Position: Position{d.file, bad.Line, 0}, Detail: bad.Cause + "; " + bad.Fix})
		return nil, false
	}
	return text, true
}

// parse reads the syntax. It returns the one value that the file holds; nil if it holds
// nothing, or if something was wrong.
func (d *decoder) parse(text string) ast.Node {
	tree, fault := d.tree(text)
	if fault != nil {
		d.lose(*fault)
		return nil
	}
	var body ast.Node
	for _, doc := range tree.Docs {
		switch doc.Body.(type) {
		case nil, *ast.NullNode, *ast.CommentGroupNode:
			continue
		case *ast.DirectiveNode:
			d.lose(Fault{Position: d.at(doc.Body.GetToken()), Detail: "YAML directives are not supported; remove this line"})
			return nil
		}
		if body != nil {
			d.lose(Fault{Position: d.at(first(doc.Body)), Detail: "the file contains a second YAML document; remove the --- line, or move the document to its own file"})
			return nil
		}
		body = doc.Body
	}
	return body
}

// tree parses what is within the bounds. Should the YAML library panic, that is a fault of
// this file and of no other.
func (d *decoder) tree(text string) (tree *ast.File, fault *Fault) {
	defer func() {
		if r := recover(); r != nil {
			tree, fault = nil, &Fault{Position: Position{File: d.file}, Detail: "the YAML parser failed on this file; use simpler YAML syntax"}
		}
	}()
	// YAML treats all line ends alike, but the lexer counts a comment that ends with CR LF as two lines.
	text = strings.ReplaceAll(text, "\r\n", "\n")
	if !strings.HasSuffix(text, "\n") {
		text += "\n" // at the very end of a text the lexer overlooks a tag
	}
	if countSeparators(text) > max(d.MaxWords/2, maxSeparators) {
		return nil, &Fault{Position: Position{File: d.file}, Detail: fmt.Sprintf("the file has more than %d words; split it into several files", d.MaxWords)}
	}
	tokens := lexer.Tokenize(text)
	if fault := d.bounds(tokens); fault != nil {
		return nil, fault
	}
	tree, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey()) // duplicates are named by the decoder, all of them
	if err == nil {
		return tree, nil
	}
	var ye yaml.Error
	if errors.As(err, &ye) && ye.GetToken() != nil {
		if at := d.at(ye.GetToken()); indentedByTab(text, at.Line) {
			return nil, &Fault{Position: at, Detail: "YAML does not allow a tab in the indentation; use spaces instead"}
		}
		return nil, &Fault{Position: d.at(ye.GetToken()), Detail: "the file is not valid YAML: " + ye.GetMessage()}
	}
	return nil, &Fault{Position: Position{File: d.file}, Detail: "the file is not valid YAML: " + err.Error()}
}

// maxSeparators leaves room for the commas and lines of texts and comments, which are no values.
const maxSeparators = 250_000

// countSeparators estimates a text's values without the lexer, which needs several hundred bytes for each.
func countSeparators(text string) (count int) {
	for _, separator := range []string{",", "[", "{", "]", "}", ": ", "- ", "? ", "\n", "\r", "&", "*", "!", `"`, "'"} {
		count = max(count, strings.Count(text, separator))
	}
	return count
}

// indentedByTab reports whether a line begins with a tab, or with blanks and a tab.
func indentedByTab(text string, line int) bool {
	for i := 1; i < line; i++ {
		_, text, _ = strings.Cut(text, "\n")
	}
	return strings.HasPrefix(strings.TrimLeft(text, " "), "\t")
}

// level is a list or a map that is open while bounds reads tokens.
type level struct {
	col  int // of a block; 0 for one in brackets
	keys int
}

// levels are the open lists and maps, the innermost last.
type levels []level

// follow opens and closes levels as a token does.
func (l *levels) follow(t *token.Token) {
	flow := len(*l) > 0 && l.top().col == 0
	switch t.Type {
	case token.SequenceStartType, token.MappingStartType:
		*l = append(*l, level{})
	case token.SequenceEndType, token.MappingEndType:
		if flow {
			l.pop()
		}
	case token.SequenceEntryType, token.MappingKeyType:
		if !flow {
			l.block(t.Position.Column)
		}
	case token.MappingValueType:
		if !flow && t.Prev != nil {
			l.block(t.Prev.Position.Column)
		}
	}
}

// block closes the blocks that are indented further than col, and opens one at col if there is
// none.
func (l *levels) block(col int) {
	for len(*l) > 0 && l.top().col > col {
		l.pop()
	}
	if len(*l) == 0 || l.top().col < col {
		*l = append(*l, level{col: col})
	}
}

func (l *levels) top() *level { return &(*l)[len(*l)-1] }

func (l *levels) pop() { *l = (*l)[:len(*l)-1] }

// bounds refuses what the parser would take too long over, or too deep.
func (d *decoder) bounds(tokens token.Tokens) *Fault {
	var open levels
	anchors, aliases := 0, 0
	for i, t := range tokens {
		fault := func(format string, args ...any) *Fault {
			return &Fault{Position: d.at(t), Detail: fmt.Sprintf(format, args...)}
		}
		open.follow(t)
		switch t.Type {
		case token.MappingValueType:
			if len(open) == 0 {
				break
			}
			if open.top().keys++; open.top().keys > maxKeys {
				return fault("a map has more than %d keys, which is the limit", maxKeys)
			}
		case token.AnchorType:
			if anchors++; anchors > maxAnchors {
				return fault("the file has more than %d anchors; write out the values instead", maxAnchors)
			}
		case token.AliasType:
			if aliases++; aliases > maxAliases {
				return fault("the file has more than %d aliases; write out the values instead", maxAliases)
			}
		case token.TagType:
			return fault("the YAML tag %s is not supported; remove it", words.QuoteInput(t.Value))
		}
		if len(open) > maxDepth {
			return fault("lists and maps are nested more than %d levels deep", maxDepth)
		}
		if i == d.MaxWords {
			return fault("the file has more than %d words; split it into several files", d.MaxWords)
		}
	}
	return nil
}

func (d *decoder) at(t *token.Token) Position {
	if t == nil || t.Position == nil {
		return Position{File: d.file}
	}
	return Position{d.file, max(t.Position.Line, 1), max(t.Position.Column, 1)}
}

// first is the token that a value begins with.
func first(n ast.Node) *token.Token {
	switch n := n.(type) {
	case *ast.MappingNode:
		if !n.IsFlowStyle && len(n.Values) > 0 {
			return first(n.Values[0])
		}
	case *ast.MappingValueNode:
		return n.Key.GetToken()
	}
	return n.GetToken()
}
