package term

// Row prints one fact of a record, with its name in the first column. It prints nothing if the value is empty.
func Row[P Printable](c *Command, name string, value P) { c.printRow(name, TextOf(value)) }

func (c *Command) printRow(name string, value Text) {
	if !value.IsEmpty() {
		c.Printf("%-14s %s\n", name, value)
	}
}
