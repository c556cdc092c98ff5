package term

// Row prints one fact of a record, with its name in the first column. It prints nothing if the
// value is empty.
func Row(c *Command, name, value string) {
	if value != "" {
		c.Printf("%-14s %s\n", name, value)
	}
}
