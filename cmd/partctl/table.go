package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/partstore/partstore/internal/terminal"
)

// This file fits tables to a terminal. It hides optional columns, then wraps text, and as a last resort prints
// each row as a list. It never cuts a value, so a single word can still exceed the width.

const (
	tableWidth   = 100
	columnGap    = "  "
	minWrapWidth = 24 // a shorter cell, such as a size, stays on one line
)

// narrowWriter is a terminal on which tables must fit tableWidth.
type narrowWriter struct{ io.Writer }

func isNarrow(w io.Writer) bool {
	_, narrow := w.(narrowWriter)
	return narrow
}

// tableOut returns the output, for printing tables.
func (e *env) tableOut() io.Writer {
	if e.wide || !isTerminal(e.raw) {
		return e.out
	}
	return narrowWriter{e.out}
}

// optional is the header of a column that a terminal shows only if it fits. Those on the left have priority.
type optional string

// newTable returns a plain table: a header, columns, no lines.
func newTable(w io.Writer, header ...any) table.Writer {
	t := table.NewWriter()
	t.SetOutputMirror(w)
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	t.Style().Format.Header = text.FormatDefault
	t.Style().Box.PaddingLeft = ""
	t.Style().Box.PaddingRight = columnGap
	if len(header) > 0 {
		t.AppendHeader(header)
	}
	if narrow, ok := w.(narrowWriter); ok {
		t.SuppressTrailingSpaces()
		return &narrowTable{Writer: t, out: narrow, header: header}
	}
	return t
}

// narrowTable holds its rows back until it knows how wide they are.
type narrowTable struct {
	table.Writer
	out    narrowWriter
	header table.Row
	rows   []table.Row
}

func (t *narrowTable) AppendRow(r table.Row, _ ...table.RowConfig) { t.rows = append(t.rows, r) }

func (t *narrowTable) AppendRows(rows []table.Row, _ ...table.RowConfig) {
	t.rows = append(t.rows, rows...)
}

func (t *narrowTable) Render() string {
	columns := t.measure()
	hidden := t.hideOptional(columns)
	if fits := shrink(columns); !fits && len(t.header) > 0 {
		return t.renderLists()
	}
	var configs []table.ColumnConfig
	for i, c := range columns {
		configs = append(configs, table.ColumnConfig{Number: i + 1, Hidden: c.hidden})
	}
	t.SetColumnConfigs(configs)
	for _, r := range t.rows {
		for i, cell := range r {
			if _, isText := cell.(string); isText { // numbers keep their type, which aligns them
				r[i] = wrapCell(shownCell(cell), columns[i].width)
			}
		}
		t.Writer.AppendRow(r)
	}
	rendered := t.Writer.Render()
	if len(hidden) > 0 {
		fmt.Fprintln(t.out, wrapCell("(--wide adds "+strings.Join(hidden, ", ")+")", tableWidth))
	}
	return rendered
}

// renderLists prints each row with one line for each column.
func (t *narrowTable) renderLists() string {
	list := newTable(t.out)
	for n, r := range t.rows {
		if n > 0 {
			list.AppendRow(row("", ""))
		}
		for i := range min(len(r), len(t.header)) {
			list.AppendRow(row(fmt.Sprint(t.header[i]), fmt.Sprint(r[i])))
		}
	}
	return list.Render()
}

type tableColumn struct {
	width    int
	minWidth int // with its cells wrapped
	hidden   bool
}

func (t *narrowTable) measure() (columns []tableColumn) {
	for _, title := range t.header {
		width := len(fmt.Sprint(title))
		columns = append(columns, tableColumn{width: width, minWidth: width})
	}
	for _, r := range t.rows {
		for i, cell := range r {
			if i == len(columns) {
				columns = append(columns, tableColumn{})
			}
			c, shown := &columns[i], shownCell(cell)
			c.width = max(c.width, text.LongestLineLen(shown))
			c.minWidth = max(c.minWidth, text.LongestLineLen(wrapCell(shown, minWrapWidth)))
		}
	}
	if len(t.header) == 0 && len(columns) > 0 { // in a list, one long word does not widen the other lines
		last := &columns[len(columns)-1]
		last.minWidth = min(last.minWidth, minWrapWidth)
	}
	return columns
}

// hideOptional hides the optional columns that do not fit, and returns their titles.
func (t *narrowTable) hideOptional(columns []tableColumn) (titles []string) {
	for i, title := range t.header {
		_, columns[i].hidden = title.(optional)
	}
	for i, c := range columns {
		switch {
		case !c.hidden:
		case lineWidth(columns)+len(columnGap)+c.width <= tableWidth:
			columns[i].hidden = false
		default:
			titles = append(titles, fmt.Sprint(t.header[i]))
		}
	}
	return titles
}

// shrink narrows the widest columns until the table fits, and reports whether it does.
func shrink(columns []tableColumn) bool {
	canShrink := func(c tableColumn) bool { return !c.hidden && c.width > c.minWidth }
	for lineWidth(columns) > tableWidth {
		widest := slices.IndexFunc(columns, canShrink)
		if widest < 0 {
			return false
		}
		for i, c := range columns {
			if canShrink(c) && c.width > columns[widest].width {
				widest = i
			}
		}
		columns[widest].width--
	}
	return true
}

func lineWidth(columns []tableColumn) int {
	width := -len(columnGap)
	for _, c := range columns {
		if !c.hidden {
			width += len(columnGap) + c.width
		}
	}
	return width
}

// shownCell returns a cell as the terminal gets it, with invisible characters escaped.
func shownCell(cell any) string {
	var shown strings.Builder
	fmt.Fprintln(terminal.NewWriter(&shown), cell)
	return strings.TrimSuffix(shown.String(), "\n")
}

// cellWord matches a word and the spaces before it. Quoted text, such as a key or a command, is one word,
// because people copy it.
var cellWord = regexp.MustCompile(` *(?:\$'(?:\\.|[^'\\])*'|\\.|\B'[^']*'|"(?:\\.|[^"\\])*"|[^ ])+`)

// wrapCell breaks lines that are longer than width between words.
func wrapCell(cell string, width int) string {
	var lines []string
	for paragraph := range strings.SplitSeq(cell, "\n") {
		line := ""
		for _, word := range cellWord.FindAllString(paragraph, -1) {
			if line != "" && text.StringWidth(line+word) > width {
				lines = append(lines, line)
				line, word = "", strings.TrimLeft(word, " ")
			}
			line += word
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}
