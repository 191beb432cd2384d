# cmake -DINPUT=file -DOUTPUT=file -P strip_types.cmake: copies JavaScript without the JSDoc comments that fit on one line, and
# without comments that fill a line. Browsers do not need them. Line numbers stay as they are.
file(READ "${INPUT}" text)
string(REGEX REPLACE "/\\*\\* [^\n*]*\\*/" "" text "${text}")
string(REGEX REPLACE "\n *// [^\n]*" "\n" text "\n${text}")
string(SUBSTRING "${text}" 1 -1 text)
file(WRITE "${OUTPUT}" "${text}")
