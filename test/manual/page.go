package manual

import (
	"regexp"
	"strings"
)

// Example is a command in a console block, with the output that the page shows for it.
type Example struct {
	Command string // without the prompt, and on one line
	Output  string
	Offset  int // where Output begins in the page
}

var (
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```")
	typedCommand = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*)\n`)
)

// ListExamples returns the commands of a page's console blocks, in their order.
func ListExamples(page string) []Example {
	var examples []Example
	for _, bounds := range consoleBlock.FindAllStringSubmatchIndex(page, -1) {
		block := page[bounds[2]:bounds[3]]
		commands := typedCommand.FindAllStringSubmatchIndex(block, -1)
		for i, at := range commands {
			end := len(block)
			if i+1 < len(commands) {
				end = commands[i+1][0]
			}
			examples = append(examples, Example{
				Command: strings.ReplaceAll(block[at[2]:at[3]], "\\\n", ""),
				Output:  block[at[1]:end],
				Offset:  bounds[2] + at[1],
			})
		}
	}
	return examples
}

// ReplaceOutputs returns the page with new output for some of its examples.
func ReplaceOutputs(page string, outputs map[Example]string) string {
	var result strings.Builder
	copied := 0
	for _, example := range ListExamples(page) {
		if output, ok := outputs[example]; ok {
			result.WriteString(page[copied:example.Offset] + output)
			copied = example.Offset + len(example.Output)
		}
	}
	return result.String() + page[copied:]
}
