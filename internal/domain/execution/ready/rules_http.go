package ready

import (
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/shell"
)

var (
	apiSubcommands = shell.NewNames("api rest curl")
	httpMethods    = shell.NewNames("GET HEAD OPTIONS POST PUT PATCH DELETE PURGE BAN")
	bodyOptions    = []string{"-d", "-F", "--data", "--data-raw", "--data-binary", "--data-urlencode", "--json", "--form", "--post-data", "--post-file"}
	pathVerbs      = shell.NewNames("delete destroy purge wipe erase remove drop truncate revoke terminate flush prune")
)

// isAPIRequest reports whether a service's own program sends a raw request, as gh api does.
func (cmd *command) isAPIRequest() bool {
	return len(cmd.operands) > 0 && apiSubcommands[cmd.operands[0].text] && !developerTools[cmd.Program]
}

// findMethod returns the method of the HTTP request that a command sends, or "" if it sends none.
func (cmd *command) findMethod() string {
	if !httpClients[cmd.Program] && !cmd.isAPIRequest() {
		return ""
	}
	for i, arg := range cmd.Args {
		isShort := isOption(arg) && arg[1] != '-'
		_, method, hasMethod := strings.Cut(arg, "X") // as in -XDELETE and -sX DELETE
		if isShort && hasMethod && method == "" && i+1 < len(cmd.Args) {
			method = cmd.Args[i+1]
		}
		method = strings.ToUpper(strings.TrimPrefix(method, "="))
		if isShort && httpMethods[method] {
			return method
		}
	}
	if method := strings.ToUpper(cmd.findValue("--request", "--method", "-m", "-Method", "-method")); httpMethods[method] {
		return method
	}
	for _, o := range cmd.operands {
		if method := strings.ToUpper(o.text); httpMethods[method] && cmd.Program != "curl" && cmd.Program != "wget" {
			return method
		}
	}
	if cmd.hasOption(bodyOptions...) && !cmd.hasOption("-G", "--get") || cmd.isAPIRequest() && cmd.hasOption("-f", "--field", "--raw-field") {
		return "POST"
	}
	return "GET"
}

func sendsDelete(cmd *command) bool {
	method := cmd.findMethod()
	return method == "DELETE" || method == "PURGE" || method == "BAN"
}

// postsDeletion reports whether a request's path ends in a deleting verb, or in such a verb and one more segment.
func postsDeletion(cmd *command) bool {
	method := cmd.findMethod()
	if method != "POST" && method != "PUT" {
		return false
	}
	return slices.ContainsFunc(cmd.operands, func(o operand) bool {
		isBody := o.position > 0 && slices.Contains(bodyOptions, cmd.Args[o.position-1])
		if isBody || strings.ContainsAny(o.text, " \n") {
			return false
		}
		address, query, _ := strings.Cut(o.text, "?")
		segments := strings.Split(strings.TrimRight(strings.Replace(address, "://", "", 1), "/"), "/")[1:]
		last := len(segments) - 1
		return last >= 0 && hasAny(splitName(segments[last]), pathVerbs) || last >= 1 && pathVerbs[segments[last-1]] ||
			strings.Contains(strings.ToLower(query), "action=delete")
	})
}

var deletingMutation = regexp.MustCompile(`\bmutation\b[^{}]{0,200}\{\s*(?:\w+\s*:\s*)?(?:(?:delete|destroy|purge)\w*|\w+(?:Delete|Destroy|Purge))\s*\(`)

func isDeletingMutation(text string) bool {
	return strings.Contains(text, "mutation") && deletingMutation.MatchString(text)
}
