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
	return c.ReadTextFile("--text-file", name, order.MaxLikeText)
}

// ReadTextFile is ReadPromptFile for any flag, with a limit in bytes.
func (c *Command) ReadTextFile(flag, name string, limit int) (string, error) {
	var from io.Reader = c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return "", fmt.Errorf("cannot open the file given with %s: %w", flag, err)
		}
		defer f.Close()
		from = f
	}
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(from), int64(limit)+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read the prompt file %s: %w", name, err)
	case len(data) == 0:
		return "", Usagef("", "The file %s is empty. Put the prompt in it.", name)
	case len(data) > limit:
		return "", Usagef("", "The file %s exceeds the limit of %d bytes. Keep only the relevant part of the prompt.", name, limit)
	}
	return string(data), nil
}
