package traefik

import (
	"encoding/binary"
	"slices"
)

// wasmPlugin returns an http-wasm module that logs message at INFO for every request, through
// the host function that purple-wolf uses. It is assembled here to need no compiler.
func wasmPlugin(message string) []byte {
	const (
		i32, i64, function         = 0x7f, 0x7e, 0x60
		i32Const, i64Const         = 0x41, 0x42
		call, end                  = 0x10, 0x0b
		kindFunction, kindMemory   = 0, 2
		levelInfo, callNextHandler = 0, 1
	)
	length := []byte{byte(len(message)) | 0x80, byte(len(message) >> 7)} // signed LEB128, up to 8,191
	types := vector(
		[]byte{function, 3, i32, i32, i32, 0}, // log
		[]byte{function, 0, 1, i64},           // handle_request
		[]byte{function, 2, i32, i32, 0},      // handle_response
	)
	imports := vector(slices.Concat(name("http_handler"), name("log"), []byte{kindFunction, 0}))
	exports := vector(
		append(name("memory"), kindMemory, 0),
		append(name("handle_request"), kindFunction, 1),
		append(name("handle_response"), kindFunction, 2),
	)
	handleRequest := slices.Concat([]byte{0, i32Const, levelInfo, i32Const, 0, i32Const}, length, []byte{call, 0, i64Const, callNextHandler, end})
	return slices.Concat([]byte("\x00asm\x01\x00\x00\x00"),
		section(1, types),
		section(2, imports),
		section(3, vector([]byte{1}, []byte{2})), // the types of the two handlers
		section(5, vector([]byte{0, 1})),         // one page of memory
		section(7, exports),
		section(10, vector(sized(handleRequest), sized([]byte{0, end}))),
		section(11, vector(append([]byte{0, i32Const, 0, end}, name(message)...))), // the message, at address 0
	)
}

func sized(b []byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }

func name(s string) []byte { return sized([]byte(s)) }

func section(id byte, content []byte) []byte { return append([]byte{id}, sized(content)...) }

func vector(items ...[]byte) []byte {
	return append([]byte{byte(len(items))}, slices.Concat(items...)...)
}
