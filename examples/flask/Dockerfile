# The image of both programs. docs/start/python.md copies qvt's wheels into the folder vendor.
FROM python:3-slim
WORKDIR /app
RUN pip install flask gunicorn requests
COPY vendor vendor
RUN pip install --no-index --find-links vendor qvt
COPY *.py ./
USER nobody
