package apidoc

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// document is one parsed file.
type document struct {
	path    string // below the root, with slashes; empty without a root
	label   string // for messages
	root    *node
	refs    []*node          // objects with a $ref
	ids     map[string]*node // by URI
	anchors map[anchor]*node
}

// files holds the documents of one import, and its warnings.
type files struct {
	parser
	root      *os.Root // nil: no file may be opened
	rootLabel string
	byPath    map[string]*document
	byRoot    map[*node]*document
	broken    map[string]error // by path, so that a file counts toward the limits only once
	documents []*document      // in the order of reading
	references
	lineages map[*node]map[*node]bool // by parent

	warnings []string
	warned   map[string]bool
}

func newFiles() *files {
	return &files{
		byPath: map[string]*document{}, byRoot: map[*node]*document{}, broken: map[string]error{},
		references: newReferences(), warned: map[string]bool{}, lineages: map[*node]map[*node]bool{},
	}
}

func (f *files) close() {
	if f.root != nil {
		_ = f.root.Close() // only read
	}
}

// open prepares to read the file or directory that the user named. For a file it returns the
// document, and for a directory its path below the root.
func (f *files) open(name, root string) (doc *document, dir string, err error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, "", fileError(name, err)
	}
	if info.Mode()&fs.ModeNamedPipe != 0 {
		doc, err = f.readPipe(name)
		return doc, "", err
	}
	below, err := f.openRoot(name, root, info.IsDir())
	if err != nil {
		return nil, "", err
	}
	if info.IsDir() {
		return nil, below, nil
	}
	doc, err = f.load(below)
	return doc, "", err
}

func (f *files) readPipe(name string) (*document, error) {
	data, err := usertext.ReadFile(name, MaxBytes)
	if err != nil {
		return nil, fileError(name, err)
	}
	return f.add("", name, data)
}

// openRoot opens the root directory, and returns the path of name below it.
func (f *files) openRoot(name, root string, isDir bool) (string, error) {
	resolved, err := realPath(name)
	if err != nil {
		return "", err
	}
	switch {
	case root != "":
	case isDir:
		root = name
	case isSymlink(name):
		root = filepath.Dir(resolved)
	default:
		root = filepath.Dir(name)
	}
	resolvedRoot, err := realPath(root)
	if err != nil {
		return "", err
	}
	below, err := filepath.Rel(resolvedRoot, resolved)
	if err != nil {
		return "", fileError(name, err)
	}
	if !filepath.IsLocal(below) {
		return "", fmt.Errorf("%s is outside the root directory %s", name, root)
	}
	if f.root, err = os.OpenRoot(resolvedRoot); err != nil {
		return "", fileError(root, err)
	}
	f.rootLabel = root
	return filepath.ToSlash(below), nil
}

func isSymlink(name string) bool {
	_, err := os.Readlink(name)
	return err == nil
}

func realPath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", fileError(name, err)
	}
	resolved, err := filepath.EvalSymlinks(absolute)
	if err != nil {
		return "", fileError(name, err)
	}
	return resolved, nil
}

// fileError names the file as the user did, and not the system call.
func fileError(label string, err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	if label == "" {
		return err
	}
	return fmt.Errorf("%s: %w", printable(label), err)
}

func printable(s string) string {
	return strings.ReplaceAll(usertext.Escape(s, func(r rune) string { return fmt.Sprintf(`\u%04x`, r) }), "\n", `\n`)
}

func (f *files) label(name string) string {
	return filepath.Join(f.rootLabel, filepath.FromSlash(name))
}

// load returns the document at a path below the root.
func (f *files) load(name string) (*document, error) {
	if doc := f.byPath[name]; doc != nil {
		return doc, nil
	}
	if err := f.broken[name]; err != nil {
		return nil, err
	}
	data, err := f.readFile(name)
	if err != nil {
		return nil, fileError(f.label(name), err)
	}
	doc, err := f.add(name, f.label(name), data)
	f.broken[name] = err
	return doc, err
}

func (f *files) readFile(name string) ([]byte, error) {
	info, err := f.root.Stat(name)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular(): // opening a pipe would block
		return nil, errors.New("not a regular file")
	case info.Size() > int64(MaxBytes-f.read):
		return nil, errTooLarge
	}
	file, err := f.root.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
	_, err = data.ReadFrom(io.LimitReader(file, MaxBytes+1))
	return data.Bytes(), err
}

func (f *files) add(name, label string, data []byte) (*document, error) {
	f.duplicates = nil
	root, err := f.parse(name, data)
	if err != nil {
		return nil, fileError(label, err)
	}
	doc := f.register(name, label, root)
	for _, n := range f.duplicates[:min(len(f.duplicates), maxWarnings)] {
		if n.parent.parent == root && slices.Contains(webhookSections, n.parent.key()) {
			return nil, f.errorf(n, "an earlier webhook has the same key")
		}
		f.warnf(n, "the key appears twice; the last value is used")
	}
	return doc, nil
}

func (f *files) register(name, label string, root *node) *document {
	doc := &document{path: name, label: label, root: root}
	f.byPath[name] = doc
	f.byRoot[root] = doc
	f.documents = append(f.documents, doc)
	f.indexDocument(doc)
	return doc
}

var extensions = []string{".json", ".yaml", ".yml"}

// list returns the JSON and YAML files below a directory, in lexical order and without
// hidden files and installed packages.
func (f *files) list(dir string) (names []string, err error) {
	visited := 0
	err = fs.WalkDir(f.root.FS(), dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return fileError(f.label(name), err)
		}
		visited++
		hidden := strings.HasPrefix(entry.Name(), ".") || entry.Name() == "node_modules"
		switch {
		case visited > maxFiles:
			return fmt.Errorf("%s has more than %d files, which is the limit", f.label(dir), maxFiles)
		case name == dir:
		case hidden && entry.IsDir():
			return fs.SkipDir
		case hidden, entry.IsDir():
		case slices.Contains(extensions, strings.ToLower(path.Ext(name))):
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// documentOf returns the document of a parsed node, and nil for other nodes.
func (f *files) documentOf(n *node) *document {
	for n.parent != nil {
		n = n.parent
	}
	return f.byRoot[n]
}

// place describes where a node stands, as in "api.yaml:12 at /webhooks/order.paid".
func (f *files) place(n *node) string {
	label := ""
	if doc := f.documentOf(n); doc != nil {
		label = doc.label
	}
	switch {
	case n.parent == nil:
		return printable(cmp.Or(label, "the document"))
	case label == "":
		return printable(fmt.Sprintf("line %d at %s", n.line, n.pointer()))
	}
	return printable(fmt.Sprintf("%s:%d at %s", label, n.line, n.pointer()))
}

func (f *files) errorf(n *node, format string, args ...any) error {
	return fmt.Errorf("%s: %w", f.place(n), fmt.Errorf(format, args...))
}

// maxWarnings keeps a mistake that a generator repeats from flooding the output.
const maxWarnings = 100

func (f *files) warnf(n *node, format string, args ...any) {
	if len(f.warnings) <= maxWarnings {
		f.warn(f.place(n) + ": " + fmt.Sprintf(format, args...))
	}
}

func (f *files) warn(warning string) {
	switch {
	case f.warned[warning], len(f.warnings) > maxWarnings:
	case len(f.warnings) == maxWarnings:
		f.warnings = append(f.warnings, "further warnings are not shown")
	default:
		f.warned[warning] = true
		f.warnings = append(f.warnings, warning)
	}
}

// sample lists the first few of many names.
func sample(names []string) string {
	const shown = 5
	return printable(usertext.FirstFew(names, shown))
}
