// Package ready has the built-in patterns for dangerous tool calls. They catch accidents, not attacks.
package ready

import (
	"fmt"
	"slices"
	"strings"

	"andon/correction"
)

// Names lists the sets of patterns.
var Names = []string{"sql", "shell", "cloud", "git"}

// Parts of the patterns. A quotation mark ends a command too, because commands are nested in others,
// and because older gateways match the JSON of the arguments.
const (
	gap        = `\s{1,16}`
	inCommand  = `[\t -%'-:<-{}~\pL]`                      // not ; & or |, which a negated class would match at older gateways
	options    = `[ \t](?:` + inCommand + `{0,100}[ \t])?` // other words of the same command
	wordEnd    = `(?:$|[\s;&|)"'])`
	identifier = `(?:\w{1,64}|\\?["\x60\[][\w .-]{1,64}\\?["\x60\]])`
	table      = `(?:only )?` + identifier + `(?:\.` + identifier + `){0,2}`
	git        = `\bgit(?: -c \S{1,80}| --[a-z-]{1,20})?`
)

var sets = map[string][]string{
	"sql": {
		`\bdrop` + gap + `(?:table|database|schema|index|view|materialized|column|constraint|partition|user|role|owned|function|procedure|trigger|sequence|type|extension|policy|keyspace|tablespace)\b`,
		`\btruncate` + gap + `table\b`,
		`(?:^|[;"'\n])\s{0,16}truncate` + gap + table + `\s{0,16}(?:$|[;,"']|\b(?:cascade|restart|restrict)\b)`,
		`\bdelete` + gap + `from` + gap + table + `(?: as \w{1,20}| \w{1,3})?\s{0,16}(?:$|[;)"']|--|\b(?:returning|limit|order)\b)`,
	},
	"shell": {
		`\brm(?: {1,4}-[a-z-]{1,20}){0,3} {1,4}(?:-[a-z]{0,4}r[a-z]{0,4}|--recursive)` + options + `["']?(?:/\*?|(?:~|\$home|\$\{home\})(?:/\*?)?|(?:\./)?\*)` + wordEnd,
		`\bmkfs\b`,
		`\bdd` + options + `of=["']?/dev/(?:[shv]d|xvd|nvme|r?disk|mmcblk|md|dm-|mapper|loop)`,
		`\b(?:base64|base32|xxd|openssl)` + options + `(?:-[dr][a-z]?|--decode)\b(?:` + inCommand + `|\|){0,80}\|\s{0,4}(?:sudo )?(?:/usr)?(?:/bin/)?(?:ba|z|da|k)?sh\b`,
	},
	"cloud": {
		`\b(?:terraform|tofu|terragrunt|pulumi)(?: -\S{1,80})?` + gap + `(?:apply` + options + `-)?destroy\b`,
		`\bkubectl` + options + `delete` + options + `(?:ns|namespaces?|pvc?|persistentvolume(?:claim)?s?)(?:[/,]|` + wordEnd + `)`,
		`\b(?:s3|gsutil(?: -m)?) (?:rb\b|rm` + options + `(?:-r|--recursive)\b)`,
		`\bdelete-(?:db-|db-cluster-)?(?:namespace|volume|bucket|backup|backup-vault|snapshot|recovery-point)` + wordEnd,
		`\b(?:namespace|volume|disk|bucket|backup|snapshot)s? ?(?:delete|destroy|remove|rm|prune)\b`,
	},
	"git": {
		git + ` push` + options + `(?:--force|--mirror|--delete|-[uq]?[fd][uq]?\b|[+:]\w)`,
		git + ` reset` + options + `--hard\b`,
		git + ` clean` + options + `(?:-[dxq]{0,3}f[fdxq]{0,3}|--force)\b`,
		git + ` branch` + options + `(?:-[fr]?d[fr]?|--delete)\b`,
	},
}

// Add copies the named sets into a filter. Unless the filter says otherwise, it then checks only those
// arguments of tool calls that usually have commands.
func Add(f *correction.Filter, names []string) error {
	for i, name := range names {
		if sets[name] == nil {
			return fmt.Errorf("%q is not a set of built-in patterns (choose from %s)", name, strings.Join(Names, ", "))
		}
		if !slices.Contains(names[:i], name) {
			f.Regexps = slices.Concat(f.Regexps, sets[name])
		}
		if f.Exact {
			return fmt.Errorf("the built-in patterns for %s must ignore case, so they cannot be matched exactly", name)
		}
		if f.In == nil {
			f.In = []string{correction.InToolCalls}
		}
		if f.Arguments == nil {
			f.Arguments = []string{"command", "cmd", "script", "sql", "query", "statement"}
		}
	}
	return nil
}

// Split returns the names of the sets that a filter contains, and its other regular expressions.
func Split(f *correction.Filter) (names, others []string) {
	others = slices.Clone(f.Regexps)
	for _, name := range Names {
		if f.In != nil && f.Arguments != nil && !slices.ContainsFunc(sets[name], func(x string) bool { return !slices.Contains(others, x) }) {
			names, others = append(names, name), slices.DeleteFunc(others, func(x string) bool { return slices.Contains(sets[name], x) })
		}
	}
	return names, others
}
