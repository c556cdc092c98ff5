package words

import "strings"

// EndSentence adds a period, unless the text already ends a sentence. That end may be inside a quotation.
func EndSentence(text string) string {
	inner := strings.TrimRight(text, `"”`)
	if text == "" || strings.HasSuffix(inner, ".") || strings.HasSuffix(inner, "?") || strings.HasSuffix(inner, "!") || strings.HasSuffix(inner, "…") {
		return text
	}
	return text + "."
}

// AndFew joins at most limit names for a sentence: "a and b", or "a, b and 3 more".
func AndFew(names []string, limit int) string {
	if len(names) <= limit {
		return And(names)
	}
	return Few(names, limit)
}
