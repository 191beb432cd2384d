#!/usr/bin/python3
"""Legal files with awkward names become C that compiles: tests/golden/names.py PROTOC_GEN_QVT

They go through protobuf-c, nanopb and protoc-gen-qvt, and gcc checks all that these wrote, with the extensions of GNU, where
`linux` and `unix` are macros.
"""
import glob
import os
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
INCLUDES = ["common", "common/base/include", "common/rpc/include", "generated", "generated/protobuf-c", "generated/nanopb",
            "generated/qvt"]

KEYWORDS = """and and_eq asm auto bitand bitor bool break case catch char class compl const const_cast continue default delete
do double dynamic_cast else enum explicit extern false float for friend goto if inline int long mutable namespace new not not_eq
operator or or_eq private protected public register reinterpret_cast return short signed sizeof static static_cast struct switch
template this throw true try typedef typeid typename union unsigned using virtual void volatile wchar_t while xor
xor_eq""".split()
NEWER_KEYWORDS = "alignas alignof constexpr nullptr restrict static_assert thread_local typeof typeof_unqual".split()
MACROS = "Alloca Assert Errno I386 Linux Null Offsetof Stdin Unix Windows".split()


def each(words, text):
    return " ".join(text.format(word=word, number=number) for number, word in enumerate(words, 1))


def methods(*names):
    return " ".join(f"rpc {name}(M) returns (M);" for name in names)


# nanopb makes messages only for the files with services: it does not avoid keywords.
CASES = {
    "fields_called_as_keywords": f"""
message Plain {{ {each(KEYWORDS, "int32 {word} = {number};")} }}
message Optional {{ {each(KEYWORDS, "optional int32 {word} = {number};")} }}
message Repeated {{ {each(KEYWORDS, "repeated Plain {word} = {number};")} }}
message Oneof {{ {each(KEYWORDS, "oneof {word} {{ int32 x{number} = {number}; }}")} }}""",
    "fields_called_as_generated_code": f"""
message M {{ {each("at count descriptor entry errno grown i json key len made members message n names number path reader rest "
                   "self size status text value writer x2 a__b _lead trail_ camelCase HTTPPort".split(),
                   "int32 {word} = {number};")} }}
message Counted {{ optional int32 size = 1; repeated int32 value = 2; map<string, int32> entry = 3; }}
service S {{ {methods("Get")} }}""",
    "oneofs": """
message M {
  oneof Kind { int32 a = 1; string fooBaz = 2; }
  oneof fooBar { int32 b = 3; Other c = 4; }
  oneof trailing_ { int32 t_ = 5; }
  oneof _lead { int32 _l = 6; }
  oneof HTTPKind { int32 HTTPCode = 7; }
  optional int32 _x = 8;
  optional int32 Y = 9;
  optional string camelCase = 10;
  optional Other _2nd = 11;
}
message Other { int32 a = 1; }
service S { rpc Get(M) returns (Other) { option (google.api.http) = { get: "/v1/{a}/{_x}/{camelCase}" }; } }""",
    "nested_types_called_as_fields": """
message Order {
  message Item { int32 a = 1; }
  message LineItem { int32 a = 1; }
  enum State { NONE = 0; DONE = 1; }
  repeated Item item = 1;
  repeated int32 line_item = 2;
  map<string, Item> items = 3;
  repeated State state = 4;
  map<int32, State> states = 5;
}
message OrderLine { repeated int32 items = 1; }
service S { rpc Get(Order) returns (OrderLine) { option (google.api.http) = { post: "/v1/x" body: "*" }; } }""",
    "enums_whose_values_have_no_prefix": """
enum Color { RED = 0; Color_Green = 1; COLOR_BLUE = 2; COLORFUL = -1; }
enum Size { option allow_alias = true; SMALL = 0; TINY = 0; HUGE_ONE = 2147483647; }
message Shirt { enum Size { SMALL = 0; } Size size = 1; }
message Nothing {}""",
    "services_whose_names_meet": f"""
message M {{ int32 a = 1; }}
service Order {{ {methods("Get", "LineGet")} }}
service OrderLine {{ {methods("Get", "Put")} }}
service OrderService {{ {methods("Get")} }}
service OrderMethods {{ {methods("Get")} }}
service OrderHandlers {{ {methods("Get")} }}
service OrderBindings {{ {methods("Get")} }}
service OrderClient {{ {methods("Get")} }}
service OrderClientGet {{ {methods("Get")} }}""",
    "methods_whose_names_meet": f"""
message M {{ int32 a = 1; }}
service S {{
  rpc File(stream M) returns (M);
  {methods("ReadFile", "SendFile", "MethodCount", "Admit", "Self", "Handlers", "_Lead", "Trail_", "X2Y")}
}}""",
    "methods_called_as_macros_and_keywords": f"""
message M {{ int32 a = 1; }}
service Host {{ {methods(*MACROS, *KEYWORDS, *NEWER_KEYWORDS)} }}""",
}

REFUSED_BY_PROTOBUF_C = {
    "base": "int32 base = 1;",
    "restrict": "int32 restrict = 1;",
    "n_items": "repeated int32 items = 1; int32 n_items = 2;",
    "foo_bar_case": "oneof fooBar { int32 a = 1; } int32 foo_bar_case = 2;",
}


def protoc(directory, names, *options):
    files = [f"{directory}/{name}.proto" for name in names]
    command = ["protoc", f"-I{directory}", f"-I{ROOT}/proto", "-I/usr/include", *options, *files]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def write(directory, name, text):
    with open(f"{directory}/{name}.proto", "w", encoding="utf-8") as file:
        file.write(f'syntax = "proto3";\npackage odd.{name};\nimport "google/api/annotations.proto";\n{text}\n')


def protobuf_c(directory, names):
    return protoc(directory, names, f"--plugin=protoc-gen-c={ROOT}/tools/generator/protoc-gen-c-optional", f"--c_out={directory}")


def compiled(directory):
    includes = [f"-I{ROOT}/{path}" for path in INCLUDES] + ["-I/usr/include/nanopb"]  # where Debian 13 has pb.h
    return subprocess.run(["gcc", "-std=gnu17", "-fsyntax-only", "-Wall", "-Wno-missing-braces", "-Werror", f"-I{directory}",
                           *includes, *sorted(glob.glob(f"{directory}/*.c") + glob.glob(f"{directory}/*.fields.h"))],
                          capture_output=True, text=True, check=False)


def generate(plugin, directory):
    served = [name for name, text in CASES.items() if "service " in text]
    yield protobuf_c(directory, CASES)
    yield protoc(directory, served, f"--nanopb_out={directory}",
                 "--nanopb_opt=-q --no-timestamp -x google/api/annotations.proto")
    yield protoc(directory, CASES, f"--plugin=protoc-gen-qvt={plugin}", f"--qvt_out={directory}",
                 "--qvt_opt=emit=methods+server+client+descriptor+contract+json+fields")
    yield compiled(directory)


def check_all(plugin):
    with tempfile.TemporaryDirectory() as directory:
        for name, text in CASES.items():
            write(directory, name, text)
        for done in generate(plugin, directory):
            if done.returncode != 0:
                print(done.stderr)
                return False
    return True


def check_refused(name):
    """A precise error instead of a struct that no compiler takes."""
    with tempfile.TemporaryDirectory() as directory:
        write(directory, "case", f"message M {{ {REFUSED_BY_PROTOBUF_C[name]} }}")
        done = protobuf_c(directory, ["case"])
        good = done.returncode != 0 and f"case.proto: M.{name}: protobuf-c cannot have a field of this name" in done.stderr
        if not good:
            print(f"{name} is not refused: {done}")
        return good


def main():
    plugin = os.path.abspath(sys.argv[1])
    results = [check_all(plugin)] + [check_refused(name) for name in REFUSED_BY_PROTOBUF_C]
    print(f"{sum(results)} of {len(results)} as expected")
    return 0 if all(results) else 1


sys.exit(main())
