package format

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// Limits of RFC 1034, in bytes of the ASCII form.
const (
	maxName  = 253
	maxLabel = 63
)

// isLDHName checks RFC 1123, section 2.1: labels of letters, digits and inner hyphens.
func isLDHName(s string) bool {
	if len(s) > maxName {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > maxLabel || strings.Trim(label, "-") != label {
			return false
		}
		if strings.ContainsFunc(label, func(r rune) bool { return !isAlphanumeric(r) && r != '-' }) {
			return false
		}
	}
	return true
}

// isHostname also requires that each label in Punycode stands for a valid international label.
func isHostname(s string) bool {
	if !isLDHName(s) {
		return false
	}
	for label := range strings.SplitSeq(strings.ToLower(s), ".") {
		if strings.HasPrefix(label, "xn--") && !isIDNHostname(label) {
			return false
		}
	}
	return true
}

var dots = strings.NewReplacer("。", ".", "．", ".", "｡", ".")

func normalize(s string) string { return norm.NFC.String(strings.ToLower(s)) }

// isIDNHostname checks RFC 5890 to 5893.
func isIDNHostname(s string) bool {
	const maxBytesPerCharacter = 4
	if len(s) > maxName*maxBytesPerCharacter {
		return false
	}
	labels := strings.Split(dots.Replace(s), ".")
	for i, label := range labels {
		if isASCII(label) {
			labels[i] = strings.ToLower(label)
		}
	}
	ascii, err := idna.Registration.ToASCII(strings.Join(labels, "."))
	if err != nil {
		return false
	}
	if !isLDHName(ascii) {
		return false
	}
	for i, encoded := range strings.Split(ascii, ".") {
		if isASCII(labels[i]) && labels[i] != encoded {
			return false // Punycode that is not in its only valid form
		}
		decoded, err := idna.Punycode.ToUnicode(encoded)
		if err != nil {
			return false
		}
		label := []rune(decoded)
		for at := range label {
			if !isPermitted(label, at) {
				return false
			}
		}
	}
	return true
}

// isPermitted applies the rules of RFC 5892 that the idna package leaves out, because browsers do.
func isPermitted(label []rune, at int) bool {
	neighbor := func(offset int) rune {
		if i := at + offset; i >= 0 && i < len(label) {
			return label[i]
		}
		return 0
	}
	switch r := label[at]; r {
	case '-', 0x06fd, 0x06fe, 0x0f0b, 0x3007: // the exceptions of section 2.6
		return true
	case 0x0640, 0x07fa, 0x302e, 0x302f, 0x3031, 0x3032, 0x3033, 0x3034, 0x3035, 0x303b:
		return false
	case 0x200c, 0x200d: // joiners, which the idna package checks
		return true
	case 0x00b7: // middle dot; this and the following are in appendix A
		return neighbor(-1) == 'l' && neighbor(1) == 'l'
	case 0x0375: // keraia
		return unicode.Is(unicode.Greek, neighbor(1))
	case 0x05f3, 0x05f4: // geresh and gershayim
		return unicode.Is(unicode.Hebrew, neighbor(-1))
	case 0x30fb: // katakana middle dot
		return slices.ContainsFunc(label, func(r rune) bool { return unicode.In(r, unicode.Hiragana, unicode.Katakana, unicode.Han) })
	default:
		return unicode.In(r, unicode.L, unicode.Nd, unicode.Mn, unicode.Mc)
	}
}
