package ready

// Parts of the patterns. Filters fold the text to lower case. A class in (?-i:) has only ASCII, so that each of its
// characters counts as one byte toward the limit of a match.
//
// A quotation mark ends a command too, because commands are nested in others.
const (
	gap = `\s{1,16}`
	// inCommand is a character of one command: not ; & or |.
	inCommand = `(?:[\t -%'-:<-{}~\pL]|\\\n)`
	// options is the space between two words of a command, with any other words in it. fewOptions is a shorter form.
	options    = `[ \t](?:` + inCommand + `{0,100}[ \t])?`
	fewOptions = `[ \t](?:(?-i:[\t -%'-:<-{}~]|\\\n){0,60}[ \t])?`
	// argument is one word, and flags are words that begin with a dash.
	argument = `(?-i:[!-%'-:<-{}~]){1,40}`
	flags    = `(?: {1,4}-` + argument + `){0,3}`

	quote      = `(?:\\?["'])`
	wordEnd    = `(?:$|[\s;&|)"'])`
	commandEnd = `[ \t]{0,4}(?:$|[\r\n;&|)"'#]|\d?>|\\[n"])`
	// pathEnd is wordEnd for a path, which can go on after a quotation mark, as in "$HOME"/app.
	pathEnd = quote + `{0,2}(?:$|[\s;&|),}\]\x60])`
)
