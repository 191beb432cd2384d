# cmake -DINPUT=file -DOUTPUT=file -P strip_types.cmake: copies JavaScript without the JSDoc comments that fit on one line. Only
# the type checker needs them. Line numbers stay as they are.
file(READ "${INPUT}" text)
string(REGEX REPLACE "/\\*\\* [^\n*]*\\*/" "" text "${text}")
file(WRITE "${OUTPUT}" "${text}")
