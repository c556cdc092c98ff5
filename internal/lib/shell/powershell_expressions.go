package shell

import (
	"slices"
	"strings"
)

// isAtNumber reports whether a number follows, and not a program such as 7z.
func (p *powerShell) isAtNumber() bool {
	return p.isAt("0123456789") && strings.Trim(strings.ToLower(p.rest[:measureName(p.rest)]), "0123456789abcdefxkmgt") == ""
}

// readExpression reads values and operators, or an assignment. Only lists and concatenations have a known result.
func (p *powerShell) readExpression() (values []string) {
	start := p.rest
	operator := ","
	for p.continuesCommand() {
		switch {
		case p.isAtRedirection():
			to := p.readRedirection()
			p.writeValues(to, values, p.getTextSince(start))
		case p.isAt("="):
			p.readAssignment(p.getTextSince(start))
			return nil
		case p.accept("++"), p.accept("--"):
		case p.isAt(`$'"@([{`), p.isAtNumber():
			values = p.applyOperator(values, operator, p.readOperand())
			operator = ""
		case p.isAt("-"):
			operator = p.readBytes(1 + measureName(p.rest[1:]))
			p.skipSpace("\n")
		case p.isAt("+,*/%!?:."):
			operator = p.readBytes(1)
			p.skipSpace("\n")
		default: // A word such as else starts the next statement.
			return values
		}
	}
	return values
}

// applyOperator returns the result of a binary operator. Text that is formatted or edited keeps its words, which may be SQL.
func (p *powerShell) applyOperator(left []string, operator string, right []string) []string {
	switch {
	case operator == ",":
		return append(left, right...)
	case !p.spendOnValues(left):
		return nil
	case operator == "+" && len(left) == 1:
		return []string{left[0] + strings.Join(right, " ")}
	case operator == "+":
		return append(left, right...)
	case operator == "-join":
		return []string{strings.Join(left, "\n")}
	case len(left) == 1 && (operator == "-f" || operator == "-replace") && !IsRooted(left[0]) && strings.Contains(left[0], " "):
		return left
	}
	return []string{Unknown}
}

// readAssignment reads from the equals sign on. target is the text before it, such as "[string]$path" or "$paths +".
func (p *powerShell) readAssignment(target string) {
	p.readBytes(1)
	p.skipSpace("\n")
	values := p.readPipeline()
	if len(values) == 0 {
		values = []string{Unknown}
	}
	left := powerShell{reader: p.reader, rest: target[strings.LastIndexByte(target, '$')+1:]}
	name := strings.ToLower(left.readVariableName())
	switch strings.ToLower(strings.TrimSpace(left.rest)) {
	case "":
	case "+":
		earlier := p.findValues(name)
		if earlier != nil && earlier[0] == Unknown || IsRooted(values[0]) && values[0][0] != '/' { // The variable is a list.
			values = append(earlier, values...)
		} else {
			values = p.applyOperator(earlier, "+", values)
		}
	case ".commandtext", ".arguments": // A database command or a process will run this text.
		p.found.Unparsed = append(p.found.Unparsed, values...)
		return
	default:
		return
	}
	if !automaticVariables[name] {
		p.setVariable(name, strings.Join(values, separator))
	}
}

// readOperand reads one value with its members and indexes.
func (p *powerShell) readOperand() (values []string) {
	defer p.leave()
	if !p.enter() {
		return nil
	}
	start := p.rest
	switch {
	case p.isAt("$"):
		values = p.readExpansion()
	case p.accept("("), p.accept("@("):
		values = p.readUntil(")")
	case p.accept("@{"):
		values = p.readTable()
	case p.accept("{"):
		p.readBlock()
		return []string{Unknown}
	case p.isAt("["):
		values = []string{p.readBrackets()}
		p.skipSpace("")
		if p.isAt(`$'"@([`) { // The type converts the next value.
			return p.readOperand()
		}
	case p.isAtNumber():
		return []string{p.readBytes(measureName(p.rest))}
	default:
		values = []string{p.readString()}
	}
	return p.readMembers(values, start)
}

// readBrackets returns the text of a type or an index, without its brackets.
func (p *powerShell) readBrackets() string {
	depth := 0
	for i := range len(p.rest) {
		switch p.rest[i] {
		case '[':
			depth++
		case ']':
			depth--
		}
		if depth == 0 {
			return p.readBytes(i + 1)[1:i]
		}
	}
	p.isInvalid = true
	return ""
}

// readTable reads a hash table, and returns its entries in the form of parameters.
func (p *powerShell) readTable() (parameters []string) {
	for p.hasMore() {
		p.skipSpace("\n;")
		if p.accept("}") {
			return parameters
		}
		name := "-" + strings.Trim(p.takeUntil("="), " \t'\"")
		p.skipSpace("\n")
		values := p.readPipeline()
		for _, value := range values {
			if value != "$false" {
				parameters = append(parameters, name)
			}
			if value != "$false" && value != "$true" {
				parameters = append(parameters, value)
			}
		}
		for values == nil && p.continuesCommand() { // The value is a statement such as if.
			p.readPipeline()
		}
	}
	p.isInvalid = true
	return nil
}

// readMembers reads the properties, methods and indexes after a value, which begins at start.
func (p *powerShell) readMembers(values []string, start string) []string {
	for p.hasMore() && p.spendOnValues(values) {
		if p.isAt("[") {
			p.readBrackets()
			values = []string{Unknown}
			continue
		}
		isStatic := p.accept("::")
		isMember := p.isAt(".") && measureName(p.rest[1:]) > 0
		if !isStatic && !isMember {
			break
		}
		p.accept(".")
		member := strings.ToLower(p.readBytes(measureName(p.rest)))
		if isStatic && len(values) == 1 {
			class := strings.ToLower(values[0])
			member = class[strings.LastIndexByte(class, '.')+1:] + "::" + member
		}
		var args []string
		if p.accept("(") {
			args = p.readUntil(")")
		}
		values = p.callMember(values, member, args, p.getTextSince(start))
	}
	return values
}

// callMember returns the result of a property or method of .NET. A static member's name starts with its class.
func (r *reader) callMember(object []string, member string, args []string, source string) []string {
	switch member {
	case "fullname", "path", "pspath", "providerpath", "tostring", "trim", "trimend":
		return object
	case "path::gettemppath":
		return []string{"/tmp/"}
	}
	if len(args) == 0 {
		return []string{Unknown}
	}
	switch member {
	case "path::getfullpath", "directoryinfo::new":
		return args[:1]
	case "path::combine":
		return []string{strings.Join(args, "/")}
	case "environment::getfolderpath":
		if folder := specialFolders[strings.ToLower(args[0])]; folder != "" {
			return []string{folder}
		}
	case "directory::delete":
		if len(args) > 1 && args[1] != "$false" {
			r.removeFolders(args[:1], source)
		}
	case "delete":
		if args[0] == "$true" {
			r.removeFolders(object, source)
		}
	case "filesystem::deletedirectory", "deletefolder":
		if !strings.Contains(source, "SendToRecycleBin") {
			r.removeFolders(args[:1], source)
		}
	case "file::writealltext", "file::writealllines":
		r.writeValues(redirection{path: args[0]}, args[1:], source)
	case "scriptblock::create", "invokescript", "addscript":
		r.readPowerShell(args[0])
	default:
		if slices.ContainsFunc(runningMembers, func(part string) bool { return strings.Contains(member, part) }) {
			r.found.Unparsed = append(r.found.Unparsed, strings.Join(args, " "))
		}
	}
	return []string{Unknown}
}

// runningMembers are parts of the names of methods that run their arguments as a command or a query.
var runningMembers = []string{"exec", "run", "query", "process::start", "command::new"}

// specialFolders has the results of Environment.GetFolderPath.
var specialFolders = map[string]string{
	"userprofile": "~", "desktop": "~/Desktop", "mydocuments": "~/Documents", "personal": "~/Documents", "mypictures": "~/Pictures",
	"mymusic": "~/Music", "myvideos": "~/Videos", "applicationdata": "~/AppData/Roaming", "localapplicationdata": "~/AppData/Local",
}
