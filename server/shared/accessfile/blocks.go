package accessfile

import (
	"bytes"

	"go.yaml.in/yaml/v3"

	"acquired/proto/fault"
)

// blockSize is the approximate number of bytes that are parsed at once.
const blockSize = 64 << 10

var nodesKey = []byte("nodes:")

// maxValues limits the keys, values and lists of one syntax tree, each of which takes about 200 bytes. That is enough
// for a path with 400,000 grants.
const maxValues = 2_500_000

// fitsInOneTree reports whether a YAML text is small enough to be parsed at once. The library has no limit of its own,
// so this counts the characters that can introduce a value or a comment.
func (p *parser) fitsInOneTree(text []byte) bool {
	marks := 0
	for _, mark := range []byte("-:?,[{#") {
		marks += bytes.Count(text, []byte{mark})
	}
	return marks <= p.maxValues
}

// notInBlocks is the error for a file that cannot be parsed in blocks, but may be valid as a whole.
type notInBlocks struct{ error }

func (p *parser) layoutError(line int, message string) error {
	return notInBlocks{fault.Invalid.New("%s:%d: %s", p.name, line, message)}
}

// readBlocks parses a YAML file in blocks, because the syntax tree of a whole file takes about forty times its
// size. This works if "nodes:" is on a line of its own, and all nodes start at the same indentation. For other
// files, the error is a notInBlocks.
//
// A multi-line string or list that continues at that indentation may be split there. The block before the
// split is then invalid YAML, so nothing is misread.
func (p *parser) readBlocks(data []byte) error {
	rest := data
	// Skip the comments and the document marker before "nodes:".
	for begun := false; ; {
		line := firstLine(rest)
		rest = rest[len(line):]
		p.lineOffset++
		content := bytes.TrimRight(line, " \r\n")
		if bytes.Equal(content, nodesKey) {
			break
		}
		switch {
		case string(content) == "---" && !begun:
			begun = true
		case len(line) == 0, len(content) > 0 && content[0] != '#':
			return p.layoutError(p.lineOffset, `the file does not start with "nodes:" on a line of its own`)
		}
	}
	// The first node sets the indentation. A full block is cut before the next line that has this indentation.
	indent := -1
	block := append([]byte(nil), "nodes:\n"...)
	lines := 0
	for len(rest) > 0 {
		line := firstLine(rest)
		rest = rest[len(line):]
		text := bytes.TrimLeft(line, " ")
		if content := bytes.TrimSpace(text); len(content) > 0 && content[0] != '#' {
			at := len(line) - len(text)
			if indent < 0 {
				indent = at
			}
			if at < indent || at == 0 {
				return p.layoutError(p.lineOffset+lines+1, "the line is not indented like a node")
			}
			// A dump writes a long path as "? PATH", and starts its settings with ":" at the same indentation.
			startsNode := at == indent && content[0] != ':'
			if startsNode && len(block) >= blockSize {
				if err := p.parseBlock(block); err != nil {
					return err
				}
				p.lineOffset += lines
				block, lines = block[:len(nodesKey)+1], 0
			}
		}
		block = append(block, line...)
		lines++
	}
	return p.parseBlock(block)
}

func firstLine(text []byte) []byte {
	if end := bytes.IndexByte(text, '\n'); end >= 0 {
		return text[:end+1]
	}
	return text
}

// parseBlock parses one block. Its first line is an added "nodes:", which does not count in line numbers.
func (p *parser) parseBlock(text []byte) error {
	if !p.fitsInOneTree(text) {
		return fault.Invalid.New("%s:%d: a node here or shortly below is too large: the limit is about %d keys and values", p.name, p.lineOffset+1, p.maxValues)
	}
	p.lineOffset--
	defer func() { p.lineOffset++ }()
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return notInBlocks{p.malformed(err)}
	}
	if err := p.refuseAliases(&doc); err != nil {
		return err
	}
	return p.file(doc.Content[0]) // the added line ensures that there is a document
}
