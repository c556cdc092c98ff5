package term

import (
	"fmt"
	"io"
	"os"

	"andon/internal/lib/textfile"
	"andon/order"
)

// ReadPromptFile returns the prompt in the file that --text-file names. The name - stands for standard input.
func (c *Command) ReadPromptFile(name string) (string, error) {
	var from io.Reader = c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return "", fmt.Errorf("cannot open the file given with --text-file: %w", err)
		}
		defer f.Close()
		from = f
	}
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(from), order.MaxLikeText+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read the prompt file %s: %w", name, err)
	case len(data) == 0:
		return "", Usagef("", "The file %s is empty. Put the prompt to search for in it.", name)
	case len(data) > order.MaxLikeText:
		return "", Usagef("", "The file %s exceeds the limit of %d bytes. Keep only the relevant part of the prompt.", name, order.MaxLikeText)
	}
	return string(data), nil
}
