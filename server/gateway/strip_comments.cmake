# cmake -DINPUT=file -DOUTPUT=file -P strip_comments.cmake: copies JavaScript or CSS without most comments, indentation and
# empty lines. Browsers do not need them. So a text in the console must not span several lines.
file(READ "${INPUT}" text)
string(REGEX REPLACE "/\\*\\*? [^\n*]*\\*/" "" text "\n${text}")
string(REGEX REPLACE "\n *(// |/\\*\\*\n| \\*)[^\n]*" "\n" text "${text}")
string(REGEX REPLACE "\n[ \n]+" "\n" text "${text}")
string(SUBSTRING "${text}" 1 -1 text)
file(WRITE "${OUTPUT}" "${text}")
