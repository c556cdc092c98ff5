package term

import (
	"path/filepath"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// documentFormats are the formats that readers expect of a file with each extension.
var documentFormats = map[string]string{".json": "json", ".html": "html", ".htm": "html", ".pdf": "pdf", ".doc": "doc", ".docx": "docx", ".odt": "odt"}

// ChooseFormat returns the format of a document: that of --format, of -o json, or of the file's extension, and
// otherwise the first one offered. It refuses an extension such as .pdf, because the recipient could not open the file.
func (c *Command) ChooseFormat(flag, file string, offered ...string) (string, error) {
	expected := documentFormats[strings.ToLower(filepath.Ext(file))]
	switch {
	case flag != "":
		return flag, nil
	case c.Output == "json":
		return "json", nil
	case expected == "":
		return offered[0], nil
	case !slices.Contains(offered, expected):
		return "", Usagef("Export to a file that ends in .md, and convert it with a program such as pandoc.",
			"Cannot write %s, because this document is available only as %s.", file, words.Either(offered))
	}
	return expected, nil
}
